import assert from 'node:assert/strict';
import { test } from 'node:test';
import { brotliDecompressSync, gunzipSync, inflateSync } from 'node:zlib';
import { maxEndBytes } from './append-uncompressed.ts';
import { CompressedCopies } from './compressed-copies.ts';

const decoders = { br: brotliDecompressSync, gzip: gunzipSync, deflate: inflateSync };

test('every encoding yields the text, whether or not its end fits into an uncompressed block', async () => {
  const start = 'a'.repeat(1_000);
  const copies = new CompressedCopies(start.length);
  for (const [encoding, decode] of Object.entries(decoders)) {
    for (const endBytes of [1, maxEndBytes, maxEndBytes + 1]) {
      const text = start + 'z'.repeat(endBytes);
      assert.ok(decode(await copies.compress(text, encoding)).toString() === text, `${encoding}, ${endBytes} bytes`);
    }
  }
});

test('a start is compressed only once, unless its compressed form is larger than the start', async () => {
  // A second text with another start shows whether the first start was kept.
  const isKept = async (length) => {
    const copies = new CompressedCopies(length);
    await copies.compress(`${'a'.repeat(length)}}`, 'gzip');
    const second = gunzipSync(await copies.compress(`${'b'.repeat(length)}}`, 'gzip'));
    return second.toString().startsWith('a');
  };
  assert.deepEqual([await isKept(1_000), await isKept(5)], [true, false]);
});
