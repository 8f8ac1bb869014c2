import assert from 'node:assert/strict';
import { test } from 'node:test';
import { GrapevineError } from '@grapevine/client/connect.ts';
import { recordingLog } from '@grapevine/test/fixtures/recording-log.ts';
import { InOrderPublisher } from './in-order-publisher.ts';

const drafts = ['a', 'b', 'c'].map((body) => ({ publication: { topic: 'jobs', body, idempotencyKey: body } }));
const full = { error: new GrapevineError('QUEUE_FULL', 'Full.', 0) };

function publisherWith(publishAll) {
  return new InOrderPublisher('bridge/in', { acks: 1, topic: 'jobs' }, { publishAll }, recordingLog().log);
}

test('waits while a queue is full, and makes no dead letters', async () => {
  const stored = new Set();
  let room = 0;
  const publisher = publisherWith(async (messages, { inOrder }) => {
    assert.equal(inOrder, true);
    room++;
    return messages.map(({ body }) =>
      stored.has(body) || stored.size < room ? { id: stored.add(body) && body } : full,
    );
  });
  assert.equal(await publisher.publish(drafts, new AbortController().signal), 0);
  assert.deepEqual([...stored], ['a', 'b', 'c']);
});

test('does not report messages as published if it is stopped meanwhile', async () => {
  const stop = new AbortController();
  const publisher = publisherWith(async (messages) => {
    stop.abort();
    return messages.map(() => full);
  });
  await assert.rejects(publisher.publish(drafts, stop.signal), { name: 'AbortError' });
});
