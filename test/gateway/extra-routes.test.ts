import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { SignJWT } from 'jose';
import { type RecordingUpstream, startRecordingUpstream } from './support/recording-upstream.ts';
import { hmacKey, type RunningGateway, startRunningGateway } from './support/running-gateway.ts';

let gateway: RunningGateway;
let shop: RecordingUpstream;

before(async () => {
  shop = await startRecordingUpstream();
  const claimHeaders = { 'x-user': 'sub', 'x-name': 'name', 'x-roles': 'realm.roles', 'x-plan': 'plan' };
  const extraRoutes = [
    { name: 'orders', path: '/orders/**', scopes: { read: ['orders:read', 'cluster:admin'], write: 'orders:write' } },
    { name: 'cached', path: '/cached', scopes: 'authenticated', cache: true },
    { name: 'me', path: '/me', scopes: 'authenticated', claimHeaders },
    { name: 'kept', path: '/kept', scopes: 'public', keepHeaders: ['host', 'authorization'] },
    { name: 'pages', path: '/**', scopes: 'public' },
  ].map((route) => ({ ...route, upstream: 'shop' }));
  gateway = await startRunningGateway({ upstreams: { shop: [shop.url] }, extraRoutes });
});
after(async () => {
  await gateway.stop();
  await shop.stop();
});

/** Sends a request with a token that has these claims. */
async function call(path: string, claims = {}, { method = 'GET', headers = {} } = {}): Promise<Response> {
  const exp = Math.floor(gateway.clock.wallMs() / 1_000) + 60;
  const token = await new SignJWT({ iss: 'grapevine', aud: 'grapevine', sub: 'ada', exp, ...claims })
    .setProtectedHeader({ alg: 'HS256', kid: 'hs' })
    .sign(hmacKey);
  const response = await gateway.fetch(path, { method, headers: { ...headers, authorization: `Bearer ${token}` } });
  await response.arrayBuffer();
  return response;
}

const lastHeaders = () => shop.received.at(-1).headers;

test('a catch-all gets the start page and unknown paths, and no request of a built-in route', async () => {
  const before = shop.received.length;
  for (const path of ['/', '/web/graphql', '/mobile/v1/topics', '/console', '/console/', '/webshop']) {
    await call(path, { scope: 'messages:read' });
  }
  assert.deepEqual(
    shop.received.slice(before).map(({ url }) => url),
    ['/', '/webshop'],
  );
});

test('own pages may frame each other and send their origin as referrer; built-in pages may not', async () => {
  const policies = async (path: string) => {
    const { headers } = await call(path);
    return [headers.get('x-frame-options'), headers.get('referrer-policy')];
  };
  assert.deepEqual(await policies('/'), ['SAMEORIGIN', 'strict-origin-when-cross-origin']);
  assert.deepEqual(await policies('/console/'), ['DENY', 'same-origin']);
});

test('a route requires its own scopes by method', async () => {
  const cases = [
    ['GET', 'orders:read', 200],
    ['GET', 'cluster:admin', 200],
    ['GET', 'orders orders:reader orders:read:a messages:read', 403],
    ['POST', 'orders:read', 403],
    ['POST', 'openid orders:write', 200],
  ] as const;
  for (const [method, scope, status] of cases) {
    assert.equal((await call('/orders', { scope }, { method })).status, status, `${method} with ${scope}`);
  }
});

test('authenticated needs a valid token, and no scope', async () => {
  assert.equal((await call('/me')).status, 200);
  assert.equal((await call('/me', { aud: 'other' })).status, 401);
});

test('callers with different own scopes do not share responses that vary by caller', async () => {
  shop.respondWith((_request, response) => {
    response.writeHead(200, { 'cache-control': 'public, max-age=60', vary: 'authorization' }).end();
  });
  const before = shop.received.length;
  for (const scope of ['orders:admin', 'orders:admin', 'orders:read']) await call('/cached', { scope });
  assert.equal(shop.received.length - before, 2);
});

test('claims arrive percent-encoded', async () => {
  const name = ' Zoë\r\nx-admin: 100% 🍇';
  await call('/me', { sub: 'ada@example.org', name, realm: { roles: ['a,b', 7, '\ud800'] }, plan: { level: 2 } });
  const headers = lastHeaders();
  assert.equal(headers['x-user'], 'ada@example.org');
  assert.equal(decodeURIComponent(headers['x-name']), name);
  assert.equal(headers['x-roles'], 'a%2Cb,7,%EF%BF%BD');
  assert.equal(headers['x-plan'], '{"level":2}');
});

test('no route forwards the header of a claim from a client', async () => {
  const headers = { 'x-name': 'root', x_name: 'root', 'x-other': 'kept' };
  for (const path of ['/me', '/orders', '/page']) {
    await call(path, { scope: 'orders:read' }, { headers });
    const received = lastHeaders();
    assert.deepEqual([received['x-name'], received.x_name, received['x-other']], [undefined, undefined, 'kept'], path);
  }
});

test('Host and Authorization arrive only where a route keeps them', async () => {
  const seen = async (path: string) => {
    await (await gateway.fetch(path, { headers: { authorization: 'Basic YTpi' } })).arrayBuffer();
    return [lastHeaders().host, lastHeaders().authorization];
  };
  assert.deepEqual(await seen('/kept'), [`127.0.0.1:${gateway.port}`, 'Basic YTpi']);
  assert.deepEqual(await seen('/page'), [`127.0.0.1:${shop.port}`, undefined]);
});
