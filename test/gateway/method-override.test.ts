/** protected-resources/ has generated cases, with a server that obeys overrides. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { start } from './own-routes.fixture.ts';
import { ask } from './support/ask.ts';

const names = ['x-http-method-override', 'x-http-method', 'x-method-override'];
const deletion = { 'x-http-method-override': 'DELETE' };
const post = async (gateway, path, headers) => (await ask(gateway.url + path, { method: 'POST', headers })).status;

test('a transparent route passes on an override in every spelling, and other routes refuse it', async (t) => {
  const gateway = await start(t, [
    { path: '/plain' },
    { path: '/removed', transparent: true, requestHeaders: { remove: names } },
    { path: '/**', transparent: true, keepHeaders: [] },
  ]);
  for (const name of names) {
    for (const spelling of [name, name.toUpperCase(), name.replaceAll('-', '_'), name.replaceAll('-', '.')]) {
      const headers = { [spelling]: 'delete', connection: spelling };
      assert.equal(await post(gateway, '/a', headers), 200);
      assert.deepEqual([gateway.last().method, gateway.last().headers[name]], ['POST', 'delete']);
      assert.deepEqual([await post(gateway, '/plain', headers), await post(gateway, '/removed', headers)], [400, 400]);
    }
  }
  assert.deepEqual(new Set(gateway.web.received.map(({ url }) => url)), new Set(['/a']));
});

test('an override that changes nothing passes every route', async (t) => {
  const gateway = await start(t, [{ path: '/**' }]);
  for (const value of ['', 'post']) assert.equal(await post(gateway, '/', { 'x-http-method': value }), 200);
  assert.equal(await gateway.status('/', { 'x-http-method': 'GET' }), 200);
});

test('only a POST can have an override, and it must name one method', async (t) => {
  const gateway = await start(t, [
    { path: '/all', compose: { one: { path: '/one' } }, upstream: undefined },
    { path: '/**', transparent: true, keepHeaders: [], cache: true },
  ]);
  for (const method of ['GET', 'HEAD', 'OPTIONS', 'PUT']) {
    assert.equal((await ask(gateway.url, { method, headers: deletion })).status, 400, method);
  }
  assert.equal(await gateway.status('/all', deletion), 400);
  for (const value of ['HEAD', 'TRACE', 'GET, DELETE', ['GET', 'DELETE']]) {
    assert.equal(await post(gateway, '/', { 'x-http-method': value }), 400, String(value));
  }
  for (const value of ['GET', 'POST'])
    assert.equal(await post(gateway, '/', { ...deletion, x_http_method: value }), 400);
  assert.equal(gateway.web.started(), 0);
});

test('a request needs the scopes of both methods, whichever route states them', async (t) => {
  const tables = [
    [{ path: '/**', transparent: true, scopes: { read: 'a:read', write: 'a:post', DELETE: 'a:delete' } }],
    [
      { path: '/**', methods: ['DELETE'], scopes: 'a:delete' },
      { path: '/posts/**', transparent: true, scopes: 'a:post' },
    ],
    [
      { path: '/**', methods: ['GET', 'POST'], transparent: true, scopes: 'a:post' },
      { path: '/**', methods: ['DELETE'], scopes: 'a:delete' },
    ],
    [
      { path: '/POSTS/7', methods: ['DELETE'], scopes: 'a:delete' },
      { path: '/**', transparent: true, scopes: 'a:post' },
    ],
  ];
  for (const table of tables) {
    const gateway = await start(t, table);
    const statuses = await Array.fromAsync(['a:post', 'a:delete', 'a:post a:delete'], async (scopes) =>
      post(gateway, '/posts/7', { ...deletion, ...(await gateway.bearer(scopes)) }),
    );
    assert.deepEqual(statuses, [403, 403, 200], JSON.stringify(table));
  }
});

test('an override reaches nothing that its method cannot reach', async (t) => {
  const gateway = await start(t, [
    { path: '/blocked', methods: ['DELETE'], respond: { status: 410 } },
    { path: '/secret/**', scopes: 'authenticated' },
    { path: '/closed', transparent: true, respond: { status: 503 }, upstream: 'web' },
    { path: '/split', methods: ['DELETE'], upstream: 'mobile' },
    { path: '/moved', methods: ['DELETE'], rewrite: '/other' },
    { path: '/posts', methods: ['POST'], transparent: true },
    { path: '/{name}', methods: ['POST', 'COPY'], transparent: true },
    { path: '/dav/**', transparent: true },
  ]);
  const paths = ['/blocked', '/closed', '/split', '/moved', '/posts'];
  assert.deepEqual(await Array.fromAsync(paths, (path) => post(gateway, path, deletion)), [410, 503, 400, 400, 400]);
  assert.equal(await post(gateway, '/dav/a', { 'x-http-method': 'COPY', destination: '/secret/a' }), 401);
  assert.equal(gateway.web.started() + gateway.mobile.started(), 0);
});

test('the service of forward auth must admit both methods', async (t) => {
  const gateway = await start(t, [{ path: '/**', transparent: true, forwardAuth: { upstream: 'mobile' } }]);
  for (const [refused, status] of Object.entries({ POST: 403, DELETE: 403, PUT: 200 })) {
    gateway.mobile.respondWith(({ headers }, response) =>
      response.writeHead(headers['x-forwarded-method'] === refused ? 403 : 200).end(),
    );
    assert.equal(await post(gateway, '/', deletion), status, refused);
  }
});

test('a route that sets an override accepts the same one from a client, and no other', async (t) => {
  for (const transparent of [false, true]) {
    const requestHeaders = { set: deletion };
    const gateway = await start(t, [{ path: '/**', methods: ['POST'], transparent, requestHeaders }]);
    for (const headers of [{}, deletion, { 'x-http-method-override': 'delete', 'x-http-method': 'DELETE' }]) {
      assert.equal(await post(gateway, '/', headers), 200);
      assert.deepEqual(
        names.map((name) => gateway.last().headers[name]),
        ['DELETE', undefined, undefined],
      );
    }
    assert.equal(await post(gateway, '/', { 'x-http-method-override': 'PUT' }), 400);
  }
});

test('a page can read why its override was refused', async (t) => {
  const [own, usual] = ['https://own.test', 'https://usual.test'];
  const routes = [{ path: '/own', cors: { origins: [own] } }, { path: '/usual' }];
  const gateway = await start(t, routes, { cors: { origins: [usual] } });
  for (const [path, origin, allowed] of [
    ['/own', own, own],
    ['/own', usual, undefined],
    ['/usual', usual, usual],
  ]) {
    for (const method of ['POST', 'PUT']) {
      const { status, headers } = await ask(gateway.url + path, { method, headers: { ...deletion, origin } });
      assert.deepEqual([status, headers['access-control-allow-origin']], [400, allowed], `${method} ${path} ${origin}`);
    }
  }
});
