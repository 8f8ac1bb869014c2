import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OriginLog } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { RecentMessages } from './recent-messages.ts';

/** Whether a segment of short messages is kept when this many groups follow its topic. */
function isKeptFor(groupCount: number): boolean {
  const recent = new RecentMessages(() => false);
  const origin = new OriginLog('a');
  const groups = Array.from({ length: groupCount }, () => ['jobs']);
  for (const topics of groups) recent.follow(topics, new Map(), new Map());
  recent.add([origin.segment(Array.from({ length: 250 }, () => ({ topic: 'jobs', body: 'hello' })))]);
  return groups.every((topics) => recent.take(topics, { origin: origin.id, seq: 0 }) !== undefined);
}

test('short messages count with the memory of their decoded form', () => {
  assert.equal(isKeptFor(10), true);
  assert.equal(isKeptFor(200), false);
});
