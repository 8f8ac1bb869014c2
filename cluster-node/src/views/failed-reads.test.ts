import assert from 'node:assert/strict';
import { test } from 'node:test';
import { corrupted } from '../store/corruption.ts';
import { MemoryKeyValue } from '../store/memory-key-value.fixture.ts';
import { FailedReads } from './failed-reads.ts';

test('a read that keeps failing is reported once, and does not hold up the others', () => {
  const broken = new Set(['lasting', 'repairable']);
  const reported = [];
  const reads = new FailedReads(new MemoryKeyValue(), ({ message }) => reported.push(message));
  for (const name of broken) {
    reads.attempt(() => {
      if (broken.has(name)) throw corrupted(name);
    });
  }
  assert.deepEqual([reads.retry(), reads.retry(), reads.retry()], [false, false, false]);
  assert.deepEqual(reported, ['lasting', 'repairable']);
  broken.delete('repairable');
  assert.deepEqual([reads.retry(), reads.retry()], [true, false]);
});
