import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SettlementBatches } from './settlement-batches.ts';

const settlementsOf = (...seqs) =>
  seqs.map((seq) => ({
    receipt: { origin: 'a', seq, token: { epoch: 1, counter: seq }, attempt: 1 },
    outcome: { kind: 'done' },
  }));

test('settlements of one moment are settled together, by group, and each caller gets its own results', async () => {
  const settled: [string, number[]][] = [];
  const batches = new SettlementBatches(async (group, settlements) => {
    const seqs = settlements.map(({ receipt }) => receipt.seq);
    settled.push([group, seqs]);
    return seqs.map((seq) => (seq % 2 === 0 ? 'settled' : 'late'));
  });
  const results = await Promise.all([
    batches.settle('jobs', settlementsOf(1, 2)),
    batches.settle('mails', settlementsOf(4)),
    batches.settle('jobs', settlementsOf(6)),
  ]);
  assert.deepEqual(results, [['late', 'settled'], ['settled'], ['settled']]);
  assert.deepEqual(await batches.settle('jobs', settlementsOf(7)), ['late']);
  assert.deepEqual(settled, [
    ['jobs', [1, 2, 6]],
    ['mails', [4]],
    ['jobs', [7]],
  ]);
});

test('at most 100 are settled together, and a failure is reported to every caller', async () => {
  const sizes: number[] = [];
  const batches = new SettlementBatches((_, { length }) => {
    sizes.push(length);
    return Promise.reject(new Error('no owner'));
  });
  const requests = [60, 40, 1].map((length) => {
    const all = Array.from({ length }, (_, i) => i);
    return assert.rejects(batches.settle('jobs', settlementsOf(...all)), /no owner/);
  });
  await Promise.all(requests);
  assert.deepEqual(sizes, [100, 1]);
});
