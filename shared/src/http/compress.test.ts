import assert from 'node:assert/strict';
import { test } from 'node:test';
import { brotliDecompressSync, gunzipSync, inflateSync } from 'node:zlib';
import { compress, encodingFor } from './compress.ts';

test("the client's weights choose the encoding, and Brotli wins among equals", () => {
  const cases = [
    ['gzip, deflate, br, zstd', 'br'],
    ['*', 'br'],
    ['deflate, gzip', 'gzip'],
    ['br;q=0.5, gzip', 'gzip'],
    ['deflate', 'deflate'],
    ['identity, gzip;q=0.5', undefined],
    ['br;q=0, zstd', undefined],
    [undefined, undefined],
  ];
  for (const [accepted, encoding] of cases) {
    assert.equal(encodingFor({ headers: { 'accept-encoding': accepted } }), encoding, accepted);
  }
});

test('a page is compressed at once, and a long text without blocking', async () => {
  const decoders = { br: brotliDecompressSync, gzip: gunzipSync, deflate: inflateSync };
  for (const [encoding, decode] of Object.entries(decoders)) {
    for (const [words, atOnce] of [
      [1_000, true],
      [100_000, false],
    ]) {
      const text = 'Grüße '.repeat(words);
      const compressed = compress(text, encoding);
      assert.equal((await Promise.race([compressed, 'pending'])) !== 'pending', atOnce);
      assert.equal(decode(await compressed).toString(), text);
    }
  }
});
