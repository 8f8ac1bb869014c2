import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OriginLog } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { Batch } from './batch.ts';
import { seqKey } from './keys.ts';
import { MemoryKeyValue } from './memory-key-value.fixture.ts';
import { forgetCorruptedBytes, listQuarantined, putQuarantined } from './quarantine.ts';

test('an erasure removes the kept bytes of its segment, also under a corrupted key or behind another record', () => {
  const [log, other] = [new OriginLog('a'), new OriginLog('b')];
  const [first, second] = [0, 1].map(() => log.segment([{}, {}, {}]).segment.bytes);
  const batch = new Batch(new MemoryKeyValue());
  for (const [reason, origin, firstSeq, endSeq, bytes] of [
    ['another segment', log.id, 0, 3, first],
    ['inside another segment', log.id, 1, 1, second],
    ['unreadable', log.id, 3, 6, Uint8Array.of(1)],
    ['inside its own range', log.id, 4, 4, second],
    ['in another log', other.id, 1, 1, second],
    ['unreadable in another log', other.id, 3, 6, Uint8Array.of(1)],
  ]) {
    putQuarantined(batch, { origin, firstSeq, endSeq, foundMs: 1, repairedMs: 2, reason, bytes });
  }
  assert.equal(forgetCorruptedBytes(batch, log.id, 5), true);
  const kept = [...listQuarantined(batch)].filter(({ bytes }) => bytes.length > 0);
  assert.deepEqual(kept.map(({ reason }) => reason).sort(), ['another segment', 'unreadable in another log']);
  assert.equal(forgetCorruptedBytes(batch, log.id, 5), false);
});

test('an erasure removes records that cannot be read, because they may contain its text', () => {
  const { id } = new OriginLog('a');
  const batch = new Batch(new MemoryKeyValue());
  batch.put('quarantine', seqKey(id, 0), Buffer.from('a secret'));
  assert.equal(forgetCorruptedBytes(batch, id, 5), true);
  assert.equal(batch.get('quarantine', seqKey(id, 0)), undefined);
});
