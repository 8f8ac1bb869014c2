import assert from 'node:assert/strict';
import { connect } from 'node:http2';
import { createConnection } from 'node:net';
import { text } from 'node:stream/consumers';
import { after, before, test } from 'node:test';
import { brotliCompressSync, gzipSync } from 'node:zlib';
import { until } from '../fixtures/until.ts';
import { startRunningGateway } from './support/running-gateway.ts';

const json = { 'content-type': 'application/json' };
const gzip = { ...json, 'content-encoding': 'gzip' };
const large = JSON.stringify('x'.repeat(200_000));
/** Status, headers and body, by the last segment of the path. Other paths return their URL. */
const responses = {
  // Breakers ignore 501, so tests do not affect each other.
  failing: [501, { 'content-type': 'text/html' }, '<h1>A secret stack trace</h1>'],
  busy: [429, { 'retry-after': '7' }, ''],
  absent: [404, json, '{"error":"no such user"}'],
  numbers: [200, json, '{"id":12345678901234567890123,"price":1.10}'],
  gzip: [200, gzip, gzipSync('[1]')],
  brotli: [200, { ...json, 'content-encoding': 'br' }, brotliCompressSync('[2]')],
  empty: [204, {}, ''],
  large: [200, json, large],
  cached: [200, { ...json, 'cache-control': 'public, max-age=60', etag: '"1"' }, '"cached"'],
  html: [200, { 'content-type': 'text/html' }, '<p>'],
  injection: [200, json, '1,"admin":true'],
  latin1: [200, json, Buffer.from('"é"', 'latin1')],
  oversized: [200, json, large.repeat(6)],
  inflating: [200, gzip, gzipSync(JSON.stringify('x'.repeat(2_000_000)))],
  redirect: [302, { location: '/app/numbers' }, ''],
};

function respond(request, response) {
  const name = request.url.split('/').at(-1);
  if (name === 'silent') return;
  if (name === 'events') response.writeHead(200, { 'content-type': 'text/event-stream' }).write('data: 1\n\n');
  else if (name === 'cut') response.writeHead(200, json).write('[1,', () => response.destroy());
  else {
    const [status, headers, body] = responses[name] ?? [200, json, JSON.stringify(request.url)];
    response.writeHead(status, headers).end(body);
  }
}

const required = (name) => ({ path: `/app/${name}` });
const optional = (name) => ({ path: `/app/${name}`, optional: true });
const optionals = (...names) => Object.fromEntries(names.map((name) => [name, optional(name)]));
const composed = (path, compose, more = {}) => ({ name: path.split('/')[1], path, scopes: 'public', compose, ...more });
const forwarded = (name, path, more = {}) => ({ name, path, upstream: 'web', scopes: 'authenticated', ...more });
const unusable = ['html', 'injection', 'latin1', 'oversized', 'inflating', 'redirect', 'events', 'cut'];
const never = 3_600_000;
const [office, partner] = ['https://office.example', 'https://partner.example'];

const extraRoutes = [
  forwarded('admin', '/app/admin', { scopes: 'app:admin' }),
  forwarded('cached', '/app/cached', { cache: true }),
  forwarded('users', '/app/users/{id}'),
  composed('/app/nested', { user: required('user') }, { name: 'nested' }),
  forwarded('other', '/app/**', { timeoutMs: 600_000, deadlineMs: never }),
  forwarded('limited', '/limited', { rate: { perSecond: 1, burst: 1 } }),
  forwarded('broken', '/broken/**', { upstream: 'mobile' }),
  composed('/late', { user: required('user'), ...optionals('silent', 'failing') }, { deadlineMs: 1_000 }),
  composed('/too-late', { silent: required('silent') }, { deadlineMs: 10 }),
  composed('/waiting/{name}', { first: required('{name}'), ...optionals('silent') }, { deadlineMs: never }),
  composed('/usable', optionals('numbers', 'gzip', 'brotli', 'empty', 'large')),
  composed('/unusable', { user: required('user'), ...optionals(...unusable) }),
  composed('/parameters/{id}', { user: required('users/{id}?q={query.q}&fixed=1') }),
  composed('/any', { one: required('{query.name}') }),
  composed('/permissions', { user: required('user'), admin: optional('admin') }),
  composed('/twice', { a: { path: '/limited', optional: true }, b: { path: '/limited', optional: true } }),
  composed('/breaking', { one: { path: '/broken/failing', optional: true } }),
  composed('/busy', optionals('busy')),
  composed('/caching', { cached: required('cached') }),
  forwarded('office', '/sites/office', { cors: { origins: [office], credentials: true } }),
  forwarded('anonymous', '/sites/anonymous', { cors: { origins: [office, partner] } }),
  forwarded('plain', '/sites/plain'),
  forwarded('secret', '/sites/secret', { scopes: 'app:admin', cors: { origins: [office] } }),
  forwarded('alias', '/alias/**', { rewrite: '/sites' }),
  composed(
    '/shared/{name}',
    { one: { path: '/alias/{name}', optional: true } },
    { cors: { origins: [office, partner], credentials: true } },
  ),
];

let gateway: Awaited<ReturnType<typeof startRunningGateway>>;
before(async () => {
  gateway = await startRunningGateway({ extraRoutes, deadlineMs: 60_000, breaker: { volume: 2, failureRatio: 1 } });
  gateway.web.respondWith(respond);
  gateway.mobile.respondWith((_request, response) => response.writeHead(500).end());
});
after(() => gateway.stop());

const get = async (path, init) => (await gateway.fetch(path, init)).json();
const codesOf = (missing) => Object.fromEntries(Object.entries(missing).map(([name, { code }]) => [name, code]));
const admin = async (path) => (await fetch(gateway.adminUrl + path)).text();
const isIdle = async () => /^grapevine_gateway_in_flight\S* 0$/m.test(await admin('/metrics'));
const requestsFor = (url) => gateway.web.received.filter((request) => request.url === url).length;

test('a part that never responds and one that fails are named as missing at the deadline', async () => {
  // On a busy machine, the other parts can miss the deadline too.
  const { data, missing } = await until('only the silent part is late', async () => {
    const body = await get('/late');
    return body.missing?.failing.code === 'UPSTREAM_FAILED' && body;
  });
  assert.deepEqual(data, { user: '/app/user' });
  assert.deepEqual(missing.silent, {
    code: 'UPSTREAM_TIMEOUT',
    detail: 'There was no complete response within 1000 ms.',
  });
  assert.match(missing.failing.detail, /status 501/);
  assert.match(await admin('/metrics'), /failed_parts_total\{route="late",part="silent",code="UPSTREAM_TIMEOUT"/);
  await until('all parts have ended', isIdle);
});

test('a required part that fails decides the error, without waiting for the others', async () => {
  for (const [path, status, code, part] of [
    ['/waiting/failing', 502, 'UPSTREAM_FAILED', 'first'],
    ['/waiting/absent', 404, 'NOT_FOUND', 'first'],
    ['/too-late', 504, 'UPSTREAM_TIMEOUT', 'silent'],
  ]) {
    const problem = await get(path);
    assert.deepEqual([problem.status, problem.code, problem.part], [status, code, part]);
    assert.doesNotMatch(problem.detail, /secret/);
  }
  await until('all parts have ended', isIdle);
});

test('a client that leaves cancels the parts', async () => {
  let open = 0;
  gateway.web.respondWith((request, response) => {
    if (request.headers['x-leaves'] === undefined) return respond(request, response);
    open++;
    response.once('close', () => open--);
  });
  const client = createConnection(gateway.port, '127.0.0.1');
  client.write(
    `GET /waiting/user HTTP/1.1\r\nhost: a\r\nauthorization: Bearer ${await gateway.token()}\r\nx-leaves: 1\r\n\r\n`,
  );
  await until('both parts have arrived', () => open === 2);
  client.resetAndDestroy();
  await until('both parts are cancelled', () => open === 0);
});

test('JSON arrives as it was sent, even if it is compressed or streamed', async () => {
  const response = await gateway.fetch('/usable');
  const parts = `"numbers":${responses.numbers[2]},"gzip":[1],"brotli":[2],"empty":null,"large":${large}`;
  assert.equal(await response.text(), `{"data":{${parts}},"missing":{}}`);
  assert.equal((await gateway.fetch('/usable', { method: 'HEAD' })).status, 200);
  assert.equal((await gateway.fetch('/usable', { method: 'POST' })).status, 405);
});

test('a part that is not JSON, too large or cut off is missing', async () => {
  const { data, missing } = await get('/unusable');
  assert.deepEqual(data, { user: '/app/user' });
  assert.deepEqual(codesOf(missing), Object.fromEntries(unusable.map((name) => [name, 'UPSTREAM_FAILED'])));
  assert.match(missing.oversized.detail, /larger than 1048576 bytes/);
  await until('all parts have ended', isIdle);
});

test('parameters stay within their segment or query parameter', async () => {
  const userAt = async (path) => (await get(path)).data.user;
  assert.equal(await userAt('/parameters/7?fixed=2'), '/app/users/7?fixed=1');
  assert.equal(
    await userAt('/parameters/a%2Fb%3Fc%23?q=1%26fixed%3D2+%C3%A9&q=other'),
    '/app/users/a%2Fb%3Fc%23?q=1%26fixed%3D2%20%C3%A9&q=other&fixed=1',
  );
  assert.equal((await get('/parameters/..%2Fadmin')).code, 'BAD_REQUEST');
  const authorization = `Bearer ${await gateway.token({ scope: 'app:admin' })}`;
  for (const name of ['', '..', 'users/7', '%2e%2e', 'a\\b', 'admin', 'nested', 'x'.repeat(9_000)]) {
    const { code } = await get(`/any?name=${encodeURIComponent(name)}`, { headers: { authorization } });
    assert.equal(code, 'BAD_REQUEST', name);
  }
});

test('each part passes the permissions of its own route', async () => {
  const { data, missing } = await get('/permissions');
  assert.deepEqual([data, codesOf(missing)], [{ user: '/app/user' }, { admin: 'FORBIDDEN' }]);
  const anonymous = await fetch(`${gateway.url}/permissions`);
  assert.equal((await anonymous.json()).code, 'UNAUTHENTICATED');
  assert.match(anonymous.headers.get('www-authenticate'), /^Bearer/);
  assert.equal(requestsFor('/app/admin'), 0);
  const authorization = `Bearer ${await gateway.token({ scope: 'app:admin' })}`;
  assert.equal((await get('/permissions', { headers: { authorization } })).data.admin, '/app/admin');
});

test('each part passes the rate limit and the breaker of its own route', async () => {
  await until('one part is over the rate', async () => (await get('/twice')).missing.b?.code === 'RATE_LIMITED');
  await until('the breaker opens', async () => (await get('/breaking')).missing.one.code === 'UNAVAILABLE');
});

test('parts belong to the trace and the log of their request, also by HTTP/2', async (t) => {
  const session = connect(gateway.url);
  t.after(() => session.destroy());
  const traceparent = `00-${'a'.repeat(32)}-${'b'.repeat(16)}-01`;
  const headers = { authorization: `Bearer ${await gateway.token()}`, traceparent, 'x-request-id': 'screen-1' };
  const body = await text(session.request({ ':path': '/parameters/traced', ...headers }));
  assert.equal(JSON.parse(body).data.user, '/app/users/traced?fixed=1');
  assert.equal(gateway.web.received.at(-1).headers.traceparent, traceparent);
  const loggedRoutes = () => gateway.logs.filter(({ requestId }) => requestId === 'screen-1').map(({ route }) => route);
  await until('both are logged', () => loggedRoutes().length === 2);
  assert.deepEqual(loggedRoutes(), ['users', 'parameters']);
});

test('parts use the cache of their route; the composed response is not cached', async () => {
  for (const headers of [{}, { 'if-none-match': '"1"', range: 'bytes=0-1' }]) {
    const response = await gateway.fetch('/caching', { headers: { ...headers, 'cache-control': 'max-age=60' } });
    assert.equal(response.headers.get('cache-control'), 'no-store');
    assert.deepEqual((await response.json()).data, { cached: 'cached' });
  }
  assert.equal(requestsFor('/app/cached'), 1);
});

test('a repeated parameter is repeated in a query, and refused in a path', async () => {
  const { data } = await (await gateway.fetch('/parameters/1?q=a&q=b%26')).json();
  assert.equal(data.user, '/app/users/1?q=a&q=b%26&fixed=1');
  assert.match((await (await gateway.fetch('/any?name=a&name=b')).json()).detail, /has 2 values, expected one/);
});

test('says when a part may be tried again', async () => {
  assert.equal((await gateway.fetch('/any?name=busy')).headers.get('retry-after'), '7');
  assert.equal((await (await gateway.fetch('/busy')).json()).missing.busy.retryAfterSeconds, 7);
});

test('a page may read no more of a composed response than the CORS rules of its parts allow', async () => {
  const allowed = async (name, origin) => {
    const { status, headers } = await gateway.fetch(`/shared/${name}`, { headers: { origin } });
    assert.equal(status, 200);
    return [headers.get('access-control-allow-origin'), headers.has('access-control-allow-credentials')];
  };
  assert.deepEqual(await allowed('office', office), [office, true]);
  assert.deepEqual(await allowed('office', partner), [null, true]);
  assert.deepEqual(await allowed('anonymous', partner), [partner, false]);
  assert.deepEqual(await allowed('plain', partner), [partner, true]);
  assert.deepEqual(await allowed('secret', partner), [partner, true], 'a refused part has nothing to protect');
});
