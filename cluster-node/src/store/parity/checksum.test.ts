import assert from 'node:assert/strict';
import { test } from 'node:test';
import { crc32 } from 'node:zlib';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { sumOf } from './checksum.ts';

test('the sum of two parts of any length is the CRC-32 of both', () => {
  const bytes = new SeededRandom(1).bytes(300);
  for (let at = 0; at <= bytes.length; at++) {
    assert.equal(sumOf(bytes.subarray(at), sumOf(bytes.subarray(0, at))), crc32(bytes) | 0);
  }
});
