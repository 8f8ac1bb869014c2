import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeResult } from '../../core/records/result-bytes.ts';
import { decodeStack, encodeStack } from './stack-bytes.ts';

const record = { group: 'g', token: { epoch: 1, counter: 2 }, attempt: 3, worker: 'w', reason: 'r', stack: 'st' };

test('a stack has fixed bytes, which readers of results skip', () => {
  const bytes = encodeStack(record);
  assert.equal(bytes.toHex(), 'ff81016700000000000100000000000200030001770001727374');
  assert.deepEqual(decodeStack(bytes), record);
  assert.equal(decodeResult({ origin: '', seq: 0 }, bytes), undefined);
});

test('the longest texts fit', () => {
  // Schemas count code points, which take up to four bytes.
  const [worker, reason, stack] = [256, 200, 4_000].map((length) => '🍇'.repeat(length));
  const longest = { ...record, group: 'g'.repeat(200), worker, reason, stack };
  assert.deepEqual(decodeStack(encodeStack(longest)), longest);
});
