import assert from 'node:assert/strict';
import { test } from 'node:test';
import { leaseRequestSchema, workRequestSchema } from '../queues/queue-api.ts';
import { compiledIfBusy } from './compiled-schema.ts';
import { parseInput } from './parse.ts';

test('a schema is compiled once, when it has been used often', () => {
  const used = new Set(Array.from({ length: 3_000 }, () => compiledIfBusy(leaseRequestSchema)));
  assert.equal(used.size, 2);
  assert.equal([...used][0], leaseRequestSchema);
});

test('results and errors stay the same when a schema is compiled', () => {
  const receipt = `${'0a'.repeat(16)}.1.2.3.4`;
  const done = { outcome: 'done', receipt };
  const requests = [
    { settlements: [done] },
    { settlements: Array(100).fill(done), count: 100, waitMs: 5 },
    { settlements: [{ outcome: 'retry', receipt, reason: 'busy' }] },
    ...[{ ...done, reason: '' }, { ...done, receipt: `${receipt}.5` }, { receipt }, { outcome: 'done' }, null].map(
      (one) => ({ settlements: [done, one] }),
    ),
    ...[0, 101, 1.5, '1', null].map((count) => ({ settlements: [done], count })),
    ...[-1, '0'].map((waitMs) => ({ settlements: [done], waitMs })),
    { settlements: [] },
    { settlements: Array(101).fill(done) },
    { settlements: [done], other: 1 },
    null,
    [],
  ];
  const outcomes = () =>
    requests.map((request) => {
      try {
        return parseInput(workRequestSchema, request, 'request');
      } catch (error) {
        return `${error.code}: ${error.message}`;
      }
    });
  const before = outcomes();
  assert.equal(before.filter((outcome) => typeof outcome !== 'string').length, 3);
  while (compiledIfBusy(workRequestSchema) === workRequestSchema);
  assert.deepEqual(outcomes(), before);
});
