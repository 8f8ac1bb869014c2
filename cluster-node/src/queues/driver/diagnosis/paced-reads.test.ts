import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DataCorruption } from '../../../store/corruption.ts';
import { PacedReads } from './paced-reads.ts';

test('many requests together hold up the node for no longer than one does', async () => {
  let [nowMs, turn] = [0, 0];
  const readsByTurn = new Map<number, number>();
  const count = () => {
    turn++;
    immediate = setImmediate(count);
  };
  let immediate = setImmediate(count);
  // Each read takes a whole slice.
  const read = () => {
    nowMs += 10;
    readsByTurn.set(turn, (readsByTurn.get(turn) ?? 0) + 1);
    throw new DataCorruption('There are no entries.');
  };
  const store = new Proxy({}, { get: () => read });
  const request = async () => {
    const reads = new PacedReads(store, { monotonicMs: () => nowMs });
    for (let seq = 0; seq < 3; seq++) await reads.read({ origin: '0'.repeat(32), firstSeq: seq, seq });
  };
  await Promise.all(Array.from({ length: 20 }, request)).finally(() => clearImmediate(immediate));
  assert.equal(Math.max(...readsByTurn.values()), 1);
});
