import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hlcMs } from '@grapevine/shared/log/hlc.ts';
import { resultsTopic } from '@grapevine/shared/log/internal-topics.ts';
import { OriginLog, startHlc } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { spentMs } from '../../store/indexes/spent-keys.ts';
import { spentKeyOf } from './erased-publishes.ts';

test("an erasure leaves a note only for a client's idempotency key that is still spent", () => {
  for (const [message, ageMs, hasNote] of [
    [{ idempotencyKey: 'k' }, spentMs - 1, true],
    [{ idempotencyKey: 'k' }, spentMs, false],
    [{ idempotencyKey: 'k', topic: resultsTopic }, 0, false],
    [{}, 0, false],
  ]) {
    const [entry] = new OriginLog('a').segment([message]).entries;
    const note = spentKeyOf({ id: '1'.repeat(64), entry }, hlcMs(startHlc) + ageMs);
    assert.equal(note !== undefined, hasNote, `${JSON.stringify(message)} after ${ageMs} ms`);
  }
});
