import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, createServer } from 'node:http2';
import { buffer } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import { gunzipSync } from 'node:zlib';
import { engines, startRunningGateway } from './support/running-gateway.ts';

const text = 'a line of text\n'.repeat(200);
const date = 'Mon, 01 Jan 2024 00:00:00 GMT';
const encodings = ['br', 'gzip', 'deflate', 'identity'];

/** Starts a service with one document, which compares tags literally. The query names further response headers. */
async function start(t: TestContext, options = {}) {
  const common = { upstream: 'web', scopes: 'public' };
  const routes = [
    { name: 'plain', path: '/plain', ...common },
    { name: 'compressed', path: '/**', compress: true, ...common, ...options },
  ];
  const gateway = await startRunningGateway({ standalone: true, routes });
  t.after(() => gateway.stop());
  let version = 1;
  gateway.web.respondWith(({ method, url, headers }, response) => {
    const etag = `"v${version}"`;
    const further = Object.fromEntries(new URLSearchParams(url.split('?')[1]));
    const head = {
      etag,
      'last-modified': date,
      'content-type': 'text/plain',
      'accept-ranges': 'bytes',
      'cache-control': 'max-age=60',
      ...further,
    };
    if ((headers['if-match'] ?? etag) !== etag) response.writeHead(412).end();
    else if (method === 'PUT') response.writeHead(204, { etag: `"v${++version}"` }).end();
    else if (headers['if-none-match']?.includes(etag)) response.writeHead(304, { etag }).end();
    else if (headers['if-modified-since'] === date) response.writeHead(304, { etag }).end();
    else if (headers.range !== undefined && [etag, date].includes(headers['if-range'] ?? etag))
      response.writeHead(206, head).end('a');
    else response.writeHead(200, { ...head, 'content-length': text.length }).end(text);
  });
  async function send(accepted, headers = {}, method = 'GET', path = '/') {
    // In its default mode, `fetch` sends conditions with `no-cache`.
    const init = { method, cache: 'force-cache', headers: { 'accept-encoding': accepted, ...headers } };
    const response = await fetch(gateway.url + path, init);
    const body = await response.text();
    if (response.status === 200 && method === 'GET') assert.equal(body, text);
    return { status: response.status, ...Object.fromEntries(response.headers) };
  }
  const readWith = (headers) => send('gzip', {}, 'GET', `/?${new URLSearchParams(headers)}`);
  return { send, readWith, last: () => gateway.web.received.at(-1) };
}

for (const options of [...engines.map((engine) => ({ engine })), { cache: true }]) {
  test(`each encoding has a tag of its own that works in conditions: ${JSON.stringify(options)}`, async (t) => {
    const { send } = await start(t, options);
    for (const encoding of encodings) {
      const { etag, 'content-encoding': used = 'identity' } = await send(encoding);
      assert.equal(used, encoding);
      assert.equal((await send(encoding, {}, 'HEAD')).etag, etag);
      const confirmed = await send(encoding, { 'if-none-match': `"other", ${etag}` });
      assert.deepEqual([confirmed.status, confirmed.etag], [304, etag]);
      assert.equal((await send('identity', { 'if-none-match': etag })).status, encoding === 'identity' ? 304 : 200);
      assert.equal((await send(encoding, { 'if-match': etag })).status, 200);
      assert.equal((await send('identity', { 'if-match': etag }, 'PUT')).status, 204);
      assert.equal((await send('identity', { 'if-match': etag }, 'PUT')).status, 412);
    }
  });
}

test("a write gets the service's tags in all conditions, also on a route that does not compress", async (t) => {
  const { send, last } = await start(t);
  const { etag } = await send('br');
  await send('br', { 'if-match': etag, 'if-none-match': `"own-gzip", ${etag}`, if: `([${etag}])` }, 'PUT', '/plain');
  const { headers } = last();
  assert.deepEqual(
    [headers['if-match'], headers['if-none-match'], headers.if],
    ['"v1"', '"own-gzip", "v1"', '(["v1"])'],
  );
});

test('weak tags stay, also those that release 0.6.0 gave to compressed responses', async (t) => {
  const { send, readWith } = await start(t);
  assert.equal((await readWith({ etag: 'W/"weak"' })).etag, 'W/"weak"');
  const { status, etag } = await send('gzip', { 'if-none-match': 'W/"v1"' });
  assert.deepEqual([status, etag], [304, 'W/"v1"']);
});

test('a range of plain bytes never continues a compressed response', async (t) => {
  const { send } = await start(t);
  const { etag, 'accept-ranges': ranges } = await send('gzip');
  const range = 'bytes=0-0';
  assert.equal(ranges, undefined);
  assert.equal((await send('gzip', { range, 'if-range': etag })).status, 200);
  assert.equal((await send('gzip', { range, 'if-match': etag })).status, 412);
  const part = await send('gzip', { range, 'if-range': '"v1"' });
  assert.deepEqual([part.status, part['content-encoding'], part.vary], [206, undefined, 'accept-encoding']);
});

for (const options of [...engines.map((engine) => ({ engine })), { cache: true }]) {
  test(`a date does not tell which encoding the client has: ${JSON.stringify(options)}`, async (t) => {
    const { send } = await start(t, options);
    const range = 'bytes=0-0';
    for (const name of ['if-range', 'if-unmodified-since']) {
      const whole = await send('gzip', { range, [name]: date });
      assert.deepEqual([whole.status, whole['content-encoding']], [200, 'gzip'], name);
      assert.equal((await send('identity', { range, [name]: date })).status, 206);
      assert.equal((await send('gzip', { range, [name]: date }, 'GET', '/plain')).status, 206);
    }
    assert.equal((await send('gzip', { range })).status, 206);
    assert.equal((await send('gzip', { range, 'if-match': '"v1"', 'if-unmodified-since': date })).status, 206);
    const confirmed = await send('gzip', { 'if-modified-since': date });
    assert.deepEqual([confirmed.status, confirmed.etag], [304, undefined]);
    assert.equal((await send('identity', { 'if-modified-since': date })).etag, '"v1"');
    assert.equal((await send('gzip', { 'if-none-match': '"v1"' })).etag, '"v1"');
  });
}

test('no rule for headers hides that a response depends on Accept-Encoding', async (t) => {
  for (const [responseHeaders, vary] of [
    [{ set: { vary: 'origin' } }, 'origin, accept-encoding'],
    [{ remove: ['vary'] }, 'accept-encoding'],
  ]) {
    const { send } = await start(t, { responseHeaders });
    for (const encoding of ['br', 'identity']) {
      const first = await send(encoding);
      const confirmed = await send(encoding, { 'if-none-match': first.etag });
      assert.deepEqual([first.vary, confirmed.vary], [vary, vary]);
    }
  }
});

test('trailers follow a compressed body, except for digests of the plain bytes', async (t) => {
  const opened = new AsyncDisposableStack();
  t.after(() => opened.disposeAsync());
  const service = createServer(({ url }, response) => {
    response.writeHead(200, {
      'content-type': 'text/plain',
      ...(url === '/whole' && { 'content-length': text.length }),
    });
    response.addTrailers({ 'x-export': 'failed', 'content-digest': 'x' });
    response.write(text);
    if (url === '/whole') response.end();
    else service.once('headArrived', () => response.end());
  });
  await once(opened.use(service).listen(0, '127.0.0.1'), 'listening');
  const upstreams = { app: { instances: [`http://127.0.0.1:${service.address().port}`], healthCheck: 'none' } };
  const routes = [{ name: 'app', path: '/**', upstream: 'app', scopes: 'public', engine: 'http2', compress: true }];
  const gateway = opened.adopt(await startRunningGateway({ standalone: true, upstreams, routes }), (one) => one.stop());
  const client = opened.adopt(connect(gateway.url), (one) => one.destroy());
  for (const path of ['/whole', '/stream']) {
    const received = [];
    const stream = client.request({ ':path': path, te: 'trailers', 'accept-encoding': 'gzip' });
    stream.on('response', () => service.emit('headArrived'));
    stream.on('trailers', (trailers) => received.push(...Object.entries(trailers)));
    assert.equal(String(gunzipSync(await buffer(stream))), text);
    assert.deepEqual(received, [['x-export', 'failed']], path);
  }
});

test("the client's weights and its no-transform count", async (t) => {
  const { send } = await start(t);
  assert.equal((await send('gzip, br;q=0.1'))['content-encoding'], 'gzip');
  assert.equal((await send('gzip;q=0.5'))['content-encoding'], 'gzip');
  assert.equal((await send('identity, gzip;q=0.1'))['content-encoding'], undefined);
  assert.equal((await send('gzip', { 'cache-control': 'no-transform' }))['content-encoding'], undefined);
});

test('text is compressed, while downloads and responses with digests keep their length, ranges and tag', async (t) => {
  const { readWith } = await start(t);
  for (const type of [
    'application/x-ndjson',
    'Application/JSON ; charset=utf-8',
    'image/svg+xml',
    'application/wasm',
    'application/x-sh',
    'application/x-www-form-urlencoded',
    'application/vnd.ms-fontobject',
    'message/rfc822',
  ]) {
    assert.equal((await readWith({ 'content-type': type }))['content-encoding'], 'gzip', type);
  }
  for (const headers of [
    { 'content-type': 'application/octet-stream' },
    { 'content-type': 'application/x-tar' },
    { 'content-type': 'application/zip; name=text/json' },
    { 'content-disposition': 'Attachment; filename=a.txt' },
    ...['content-digest', 'repr-digest', 'digest', 'content-md5'].map((name) => ({ [name]: 'x' })),
  ]) {
    const { etag, 'content-length': length, 'accept-ranges': ranges } = await readWith(headers);
    assert.deepEqual([etag, Number(length), ranges], ['"v1"', text.length, 'bytes'], JSON.stringify(headers));
  }
});
