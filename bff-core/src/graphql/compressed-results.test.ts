import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { brotliDecompressSync, gunzipSync } from 'node:zlib';
import { createSchema, createYoga } from 'graphql-yoga';
import { CompressedCopies } from '../page-cache/compressed-copies.ts';
import { useCompressedResults } from './compressed-results.ts';
import { yogaOptions } from './yoga-options.ts';

/** Returns the body that a request gets for a cached result. */
async function sent(result, encoding: string): Promise<Buffer> {
  const yoga = createYoga({
    ...yogaOptions,
    schema: createSchema({ typeDefs: 'type Query { text: String }' }),
    plugins: [{ onParams: ({ setResult }) => setResult(result) }, useCompressedResults()],
  });
  const context = { req: { headers: { 'accept-encoding': encoding } }, transport: { resultType: 'application/json' } };
  const response = await yoga.handleRequest(new yoga.fetchAPI.Request('http://yoga/graphql?query={text}'), context);
  return Buffer.from(await response.arrayBuffer());
}

test('a cached result is compressed only once, and its copies take no more memory than its text', async () => {
  // Each compresses to three quarters.
  const [first, second] = [1, 2].map(() => JSON.stringify({ data: { text: randomBytes(3_000).toString('base64') } }));
  const copies = new CompressedCopies(first.length - 1);
  for (const encoding of ['br', 'gzip']) await sent({ copies, stringify: () => first }, encoding);
  // Only a kept copy can yield the first text.
  const changed = { copies, stringify: () => second };
  assert.equal(brotliDecompressSync(await sent(changed, 'br')).toString(), first);
  assert.equal(gunzipSync(await sent(changed, 'gzip')).toString(), second);
});
