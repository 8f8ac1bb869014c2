import assert from 'node:assert/strict';
import { type IncomingMessage, request } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { after, before, describe, test } from 'node:test';
import { brotliDecompressSync, gunzipSync } from 'node:zlib';
import type { GrantedScope } from '@grapevine/shared/contracts/scopes.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { type MobileUnderTest, post, startMobile } from './mobile.fixture.ts';

describe('unchanged pages', () => {
  let mobile: MobileUnderTest;
  before(async () => {
    mobile = await startMobile();
  });
  after(() => mobile.stop());

  const path = (topic: string): string => `/topics/${topic}/messages?before=end&limit=2`;

  /** Calls for pages of topics that the nodes have had. */
  const pageCalls = (): number =>
    mobile.cluster.nodes.flatMap(({ requests }) => requests).filter(({ url }) => url.startsWith('/v1/topics/')).length;

  /** Returns what a client can see of a response without a body. */
  function seen(response: Response): unknown {
    const { date: _date, ...headers } = Object.fromEntries(response.headers);
    return { status: response.status, headers };
  }

  /** Reads a page until no node is needed for it. Returns the first response that had a copy, and the last one. */
  async function readUntilKnown(url: string, headers: Record<string, string>): Promise<readonly [Response, Response]> {
    const first = await mobile.call(url, { headers });
    let last = first;
    await until(async () => {
      const calls = pageCalls();
      last = await mobile.call(url, { headers });
      return pageCalls() === calls;
    });
    return [first, last];
  }

  for (const [name, more] of Object.entries({
    'a page': {},
    'a page with a consistency token': { 'grapevine-consistency': 'own' },
    'a page for a client that prefers new data': { 'cache-control': 'no-cache' },
  })) {
    test(`the response is the same with and without a node: ${name}`, async () => {
      const topic = name.replaceAll(' ', '-');
      for (const body of ['1', '2', '3']) await mobile.publish(topic, body);
      const page = await mobile.call(path(topic));
      const token = page.headers.get('grapevine-consistency') ?? '';
      const own = 'grapevine-consistency' in more ? { 'grapevine-consistency': token } : more;
      const headers = { ...own, 'if-none-match': page.headers.get('etag') ?? '' };
      const [byExpress, known] = await readUntilKnown(path(topic), headers);
      assert.equal(known.status, 304);
      assert.ok(known.headers.has('link') && known.headers.has('grapevine-consistency'));
      assert.deepEqual(seen(known), seen(byExpress));
    });
  }

  test('a client sees every message and erasure at once that all nodes have', async () => {
    await mobile.publish('fresh', 'first');
    let tag = (await mobile.call(path('fresh'))).headers.get('etag') ?? '';
    await readUntilKnown(path('fresh'), { 'if-none-match': tag });
    for (let i = 0; i < 30; i++) {
      await mobile.call('/topics/fresh/messages?acks=3&timeoutMs=30000', post({ body: `m${i}` }));
      const response = await mobile.call(path('fresh'), { headers: { 'if-none-match': tag } });
      assert.equal(response.status, 200);
      assert.match(await response.text(), new RegExp(`"m${i}"`));
      tag = response.headers.get('etag') ?? '';
    }
  });

  test('an unchanged page needs the same permissions', async () => {
    await mobile.publish('private', 'x');
    const tag = (await mobile.call(path('private'))).headers.get('etag') ?? '';
    await readUntilKnown(path('private'), { 'if-none-match': tag });
    const readWith = (scope: GrantedScope): Promise<Response> => {
      const headers = { ...mobile.identity({ scopes: [scope] }), 'if-none-match': tag };
      return fetch(`http://127.0.0.1:${mobile.port}/mobile/v1${path('private')}`, { headers });
    };
    assert.equal((await readWith('messages:read')).status, 304);
    assert.equal((await readWith('messages:write')).status, 403);
    const other = await readWith('messages:read:other');
    const token = other.headers.get('grapevine-consistency');
    assert.deepEqual([other.status, await other.json()], [200, { items: [], next: null, token }]);
  });
});

describe('compression', () => {
  let mobile: MobileUnderTest;
  before(async () => {
    mobile = await startMobile(1);
    for (let i = 0; i < 20; i++)
      await mobile.publish('long', `message ${i} ${'with words that come again '.repeat(5)}`);
  });
  after(() => mobile.stop());

  /** Returns the encoded body, which `fetch` would decode. */
  async function get(path: string, headers: Record<string, string> = {}) {
    const options = { port: mobile.port, path: `/mobile/v1${path}`, headers: { ...mobile.identity(), ...headers } };
    const { promise, resolve, reject } = Promise.withResolvers<IncomingMessage>();
    request(options, resolve).once('error', reject).end();
    const response = await promise;
    return { status: response.statusCode, headers: response.headers, body: await buffer(response) };
  }

  test('a page is sent in the encoding that the client prefers, with the same weak ETag in all of them', async () => {
    const plain = await get('/topics/long/messages');
    const brotli = await get('/topics/long/messages', { 'accept-encoding': 'gzip, deflate, br' });
    const gzip = await get('/topics/long/messages', { 'accept-encoding': 'gzip' });
    assert.equal(plain.headers['content-encoding'], undefined);
    assert.equal(brotli.headers['content-encoding'], 'br');
    assert.equal(gzip.headers['content-encoding'], 'gzip');
    assert.deepEqual(brotliDecompressSync(brotli.body), plain.body);
    assert.deepEqual(gunzipSync(gzip.body), plain.body);
    assert.ok(brotli.body.length < plain.body.length / 3, `${brotli.body.length} of ${plain.body.length}`);
    const tags = [plain, brotli, gzip].map(({ headers }) => headers.etag);
    assert.match(String(tags[0]), /^W\//);
    assert.deepEqual(new Set(tags).size, 1);
    for (const { headers } of [plain, brotli, gzip]) assert.match(String(headers.vary), /accept-encoding/);
  });

  test('an unchanged response is a 304 in every encoding, with Vary', async () => {
    const { headers } = await get('/topics/long/messages', { 'accept-encoding': 'br' });
    for (const encoding of ['br', 'gzip', 'identity']) {
      const conditions = { 'accept-encoding': encoding, 'if-none-match': String(headers.etag) };
      const again = await get('/topics/long/messages', conditions);
      assert.deepEqual([again.status, again.body.length, again.headers['content-encoding']], [304, 0, undefined]);
      assert.match(String(again.headers.vary), /accept-encoding/);
    }
  });

  test('short responses are not compressed, and rejected encodings are not used', async () => {
    const short = await get('/topics', { 'accept-encoding': 'br' });
    assert.equal(short.headers['content-encoding'], undefined);
    const refused = await get('/topics/long/messages', { 'accept-encoding': 'br;q=0, gzip;q=0' });
    assert.equal(refused.headers['content-encoding'], undefined);
  });

  test('the API reference is compressed too', async () => {
    const { headers, body } = await get('/openapi.json', { 'accept-encoding': 'br' });
    assert.equal(headers['content-encoding'], 'br');
    assert.equal(JSON.parse(brotliDecompressSync(body).toString()).openapi, '3.1.0');
  });
});
