import assert from 'node:assert/strict';
import { test } from 'node:test';
import { pooledBytes } from './pooled-bytes.ts';

test('arrays of any length are aligned, begin with zeros and do not overlap', () => {
  const arrays = Array.from({ length: 600 }, (_, i) => {
    const length = (i * 37) % 4_200;
    const bytes = pooledBytes(length);
    assert.deepEqual(bytes, new Uint8Array(length));
    assert.equal(bytes.byteOffset % 8, 0);
    return bytes.fill(i);
  });
  for (const [i, bytes] of arrays.entries()) assert.deepEqual(bytes, new Uint8Array(bytes.length).fill(i));
});
