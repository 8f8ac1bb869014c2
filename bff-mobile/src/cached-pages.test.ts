import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CachedPages } from './cached-pages.ts';

const service = { subject: 'exporter', scopes: ['messages:read'] };
const request = { originalUrl: '/mobile/v1/topics/t/messages', headers: {} };
const etag = 'W/"one"';

function cacheWith(items, readBytes = JSON.stringify(items).length) {
  const pages = new CachedPages({ changes: { stands: () => true }, clock: { monotonicMs: () => 1 } });
  const source = { topic: 't', vector: new Map(), readBytes };
  pages.keep(service, request, { headers: { etag }, body: { items, token: 'AQAA' }, source, isFirst: true });
  return pages;
}

test("a client's copy is confirmed at every size around the limit", async () => {
  for (let bytes = 130_000; bytes < 132_000; bytes += 10) {
    assert.ok(await cacheWith([], bytes).find(service, { ...request, headers: { 'if-none-match': etag } }), `${bytes}`);
  }
});

test('many short headers count for more memory than a body of their length', async () => {
  const headers = Object.fromEntries(Array.from({ length: 32 }, (_, i) => [`name${i}`, 'value']));
  assert.ok(await cacheWith(Array(100).fill({ body: JSON.stringify(headers) })).find(service, request));
  assert.ok(!(await cacheWith(Array(100).fill({ headers })).find(service, request)));
});
