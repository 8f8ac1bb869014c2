/** The upstream `mobile` admits requests here. protected-resources/ has the generated cases. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { get } from 'node:http';
import { test } from 'node:test';
import { WebSocket } from 'ws';
import { initWith, openWaiting } from '../fixtures/graphql-socket.ts';
import { until } from '../fixtures/until.ts';
import { problemsOf, start } from './own-routes.fixture.ts';
import { ask } from './support/ask.ts';
import { echoWebSocket } from './support/echo-websockets.ts';
import { Http2Client } from './support/http2-client.ts';

const asking = (options = {}) => ({
  forwardAuth: { upstream: 'mobile', path: '/check', timeoutMs: 60_000, ...options },
});
const responding =
  (status, headers = {}, body = '') =>
  (_request, response) =>
    response.writeHead(status, headers).end(body);
const member = { cookie: 'id=ada' };
const admitMembers = ({ headers }, response) =>
  response.writeHead(headers.cookie === member.cookie ? 200 : 401, { 'x-user': 'ada' }).end();

test('the service learns of the request without its body, and only it supplies the copied headers', async (t) => {
  const copyHeaders = ['x-user', 'x-role', 'x-forwarded-user', 'authorization'];
  const route = { path: '/old/**', rewrite: '/', transparent: true, requestHeaders: { remove: ['cookie'] } };
  const gateway = await start(t, [{ ...route, ...asking({ copyHeaders }) }]);
  gateway.mobile.respondWith(responding(202, { 'x-user': 'ada', 'x-forwarded-user': 'ada', 'x-other': 'a' }));
  const credentials = { ...member, authorization: 'Basic YTpi', 'x-api-key': 'old', api_key: 'older' };
  const forged = ['x-user', 'x_role', 'x-forwarded-uri', 'x-forwarded-user'].map((name) => [name, 'forged']);
  const headers = {
    ...credentials,
    ...Object.fromEntries(forged),
    host: 'a.test',
    'if-match': '*',
    'x-original-method': 'GET',
  };
  const body = 'x'.repeat(200_000);
  assert.equal((await ask(`${gateway.url}/old/a?b`, { method: 'PUT', headers, body })).status, 200);

  const [asked] = gateway.mobile.received;
  assert.deepEqual([asked.method, asked.url, asked.body, asked.headers['if-match']], ['GET', '/check', '', undefined]);
  assert.partialDeepStrictEqual(asked.headers, {
    ...credentials,
    'x-forwarded-method': 'PUT',
    'x-forwarded-uri': '/old/a?b',
    'x-forwarded-host': 'a.test',
    'x-forwarded-for': '127.0.0.1',
    'x-original-method': 'PUT',
    'x-original-url': 'http://a.test/old/a?b',
  });
  const served = gateway.last();
  assert.equal(served.body, body);
  assert.deepEqual(
    [...copyHeaders, 'x-other'].map((name) => served.headers[name]),
    ['ada', undefined, 'ada', undefined, undefined],
  );
  assert.doesNotMatch([asked.rawHeaders, served.rawHeaders].join(), /forged/);
});

test('a refusal or a redirect goes to the client', async (t) => {
  const gateway = await start(t, [{ path: '/**', ...asking() }]);
  const http2 = new Http2Client(gateway.url);
  t.after(() => http2.close());
  for (const [status, headers, body] of [
    [401, { 'www-authenticate': 'Basic realm="a"' }, 'who?'],
    [302, { location: 'https://login.test/?to=a', 'set-cookie': ['a=1', 'b=2'] }, ''],
    [403, {}, 'a long page'.repeat(20_000)],
  ]) {
    gateway.mobile.respondWith(responding(status, headers, body));
    assert.partialDeepStrictEqual(await ask(gateway.url, { method: 'POST', body: 'a' }), { status, headers, body });
    assert.partialDeepStrictEqual(await http2.ask('/'), { status, body });
    assert.partialDeepStrictEqual(await http2.ask('/', { ':method': 'HEAD' }), { status, body: '' });
  }
  assert.equal(gateway.web.started(), 0);
});

test('each challenge of a refusal keeps its own line, and a composed route names all of them', async (t) => {
  const gateway = await start(t, [
    { path: '/all', compose: { one: { path: '/one' } }, upstream: undefined },
    { path: '/**', ...asking() },
  ]);
  const challenges = ['Bearer', 'Basic realm="a"'];
  gateway.mobile.respondWith(responding(401, { 'www-authenticate': challenges }));
  const challengesOf = async (path) => {
    const [response] = await once(get(gateway.url + path), 'response');
    return response.resume().headersDistinct['www-authenticate'];
  };
  assert.deepEqual(await challengesOf('/one'), challenges);
  assert.deepEqual(await challengesOf('/all'), [challenges.join(', ')]);
});

test('a failure or a timeout admits nobody', async (t) => {
  const gateway = await start(t, [
    { path: '/quick', ...asking({ timeoutMs: 10 }) },
    { path: '/**', ...asking() },
  ]);
  const codeOf = async (path) => JSON.parse((await ask(gateway.url + path)).body).code;
  for (const fail of [responding(500), responding(101), ({ socket }) => socket.destroy()]) {
    gateway.mobile.respondWith(fail);
    assert.equal(await codeOf('/'), 'UPSTREAM_FAILED');
  }
  gateway.mobile.respondWith(() => {});
  assert.equal(await codeOf('/quick'), 'UPSTREAM_TIMEOUT');
  await gateway.mobile.stop();
  assert.equal(await codeOf('/'), 'UNAVAILABLE');
  assert.equal(gateway.web.started(), 0);
});

test('a client that goes away cancels the question, and frees its place', async (t) => {
  const gateway = await start(t, [{ path: '/**', maxInFlight: 1, ...asking() }]);
  gateway.mobile.respondWith(() => {});
  const request = get(gateway.url).on('error', () => {});
  await until('the service is asked', () => gateway.mobile.started() > 0);
  request.socket.resetAndDestroy();
  await until('the question is cancelled', () => gateway.mobile.aborted() > 0);
  gateway.mobile.respondWith((_request, response) => response.write('a body that never ends'));
  assert.equal(await gateway.status('/'), 200);
  assert.equal(gateway.web.started(), 1);
});

test('scopes and rates come first, and each distinct service of the guards is asked once', async (t) => {
  const copyHeaders = ['x-user'];
  const gateway = await start(t, [
    { path: '/token', scopes: 'authenticated', ...asking() },
    { path: '/admin', ...asking({ path: '/admins', copyHeaders }) },
    { path: '/once', rate: { perMinute: 1 }, ...asking({ copyHeaders }) },
    { path: '/**', ...asking({ copyHeaders }) },
  ]);
  gateway.mobile.respondWith(responding(200, { 'x-user': 'ada' }));
  const statuses = await Array.fromAsync(['/token', '/ONCE', '/once', '/ADMIN'], (path) => gateway.status(path));
  assert.deepEqual(statuses, [401, 200, 429, 200]);
  assert.deepEqual(
    gateway.mobile.received.map(({ url }) => url),
    ['/check', '/check', '/admins'],
  );
  assert.equal(gateway.last().headers['x-user'], 'ada');
});

test('the service of a guard is never asked about a host that the guard does not have', async (t) => {
  for (const own of [{}, asking()]) {
    const gateway = await start(t, [
      { path: '/admin/**', hosts: ['*.staff.test'], ...asking() },
      { path: '/**', methods: ['GET', 'COPY'], ...own },
    ]);
    gateway.mobile.respondWith(responding(200));
    const headers = { host: 'www.test', destination: 'http://a.staff.test/admin/pay' };
    assert.equal(await gateway.status('/admin/pay', headers), 403);
    assert.equal((await ask(`${gateway.url}/a`, { method: 'COPY', headers })).status, 403);
    assert.equal(gateway.mobile.started(), 0);
    assert.equal(await gateway.status('/a', headers), 200);
    assert.equal(await gateway.status('/ADMIN/pay', { host: 'A.staff.test:80' }), 200);
  }
});

test('a caller cannot take its role at one service to the resources of another', async (t) => {
  const gateway = await start(t, [
    { path: '/a/**', ...asking({ path: '/a', copyHeaders: ['x-role'] }) },
    { path: '/b/**', ...asking({ path: '/b', copyHeaders: ['x-role'] }) },
    { path: '/**', transparent: true },
  ]);
  for (const atA of [{ 'x-role': 'guest' }, {}]) {
    const roles = { '/a': atA, '/b': { 'x-role': 'owner' } };
    gateway.mobile.respondWith(({ url }, response) => response.writeHead(200, roles[url]).end());
    assert.deepEqual([await gateway.status('/a/1'), await gateway.status('//a/1')], [200, 403]);
  }
});

test('no cache, composed route or fixed response gets around it', async (t) => {
  const gateway = await start(t, [
    { path: '/page', cache: true, ...asking() },
    { path: '/joined', upstream: undefined, compose: { page: { path: '/page' } } },
    { path: '/fixed', respond: {}, ...asking() },
  ]);
  gateway.mobile.respondWith(admitMembers);
  gateway.web.respondWith(
    responding(200, { 'cache-control': 'public, max-age=60', 'content-type': 'application/json' }, '1'),
  );
  for (const path of ['/page', '/joined', '/fixed']) {
    assert.deepEqual([await gateway.status(path, member), await gateway.status(path)], [200, 401], path);
  }
  const { headers } = await gateway.raw('/page', member);
  assert.match(headers['cache-status'], /hit/);
  assert.equal(headers['cache-control'], 'private, max-age=60');
});

test('neither the upstream nor responseHeaders can let a shared cache store an admitted response', async (t) => {
  const overriding = ['cdn-cache-control', 'example-cache-control', 'surrogate-control', 'x-accel-expires'];
  const set = {
    ...Object.fromEntries(overriding.map((name) => [name, '60'])),
    'cache-control': 'public, max-age=60',
    vary: 'accept',
  };
  const gateway = await start(t, [
    { path: '/set', responseHeaders: { set }, ...asking() },
    { path: '/removed', responseHeaders: { remove: ['cache-control', 'vary'] }, ...asking() },
    { path: '/plain', ...asking() },
    { path: '/joined', upstream: undefined, compose: { page: { path: '/plain' } } },
  ]);
  gateway.mobile.respondWith(admitMembers);
  gateway.web.respondWith(responding(200, { ...set, 'content-type': 'application/json' }, '1'));
  assert.match((await gateway.raw('/joined', member)).headers['cache-control'], /private|no-store/);
  for (const path of ['/set', '/removed', '/plain']) {
    const { headers } = await gateway.raw(path, member);
    assert.equal(headers['cache-control'], path === '/removed' ? 'private' : 'private, max-age=60');
    assert.match(headers.vary, /cookie/);
    for (const name of overriding) assert.equal(headers[name], undefined, `${path} ${name}`);
  }
});

test('responseHeaders leave a refusal alone', async (t) => {
  const responseHeaders = { set: { 'cache-control': 'max-age=60' }, remove: ['set-cookie'] };
  const gateway = await start(t, [{ path: '/**', cors: 'upstream', responseHeaders, ...asking() }]);
  const headers = { 'cache-control': 'private, no-store', 'set-cookie': ['a=1'], 'access-control-allow-origin': '*' };
  gateway.mobile.respondWith(responding(302, headers));
  assert.partialDeepStrictEqual(await ask(gateway.url), { status: 302, headers });
});

test('a WebSocket is admitted or refused, also after its connectionParams', async (t) => {
  const options = { webSockets: true, ...asking({ copyHeaders: ['x-user'] }) };
  const routes = [
    { path: '/web/graphql', scopes: 'authenticated', ...options },
    { path: '/**', ...options },
  ];
  const gateway = await start(t, routes, { standalone: false });
  gateway.mobile.respondWith(admitMembers);
  gateway.web.upgradeWith((request, socket) => echoWebSocket(request, socket));
  await assert.rejects(once(new WebSocket(gateway.url), 'open'), /401/);
  const waiting = await openWaiting(t, gateway.url);
  waiting.send(initWith({ token: await gateway.token() }));
  assert.match((await waiting.closed).join(' '), /^4403 UNAUTHENTICATED: The service that admits/);
  assert.equal(gateway.web.upgrades.length, 0);

  const socket = new WebSocket(gateway.url, { headers: member });
  await once(socket, 'open');
  socket.terminate();
  assert.equal(gateway.web.upgrades.at(-1).headers['x-user'], 'ada');
});

test('a configuration in which it could not protect is refused', () => {
  const problems = (options, route = {}) =>
    problemsOf([{ path: '/', ...asking({ upstream: 'web', ...options }), ...route }]);
  assert.equal(problems({}), '');
  assert.match(problems({ upstream: 'auth' }), /forwardAuth\.upstream: there is no upstream auth/);
  assert.match(problems({ path: 'http://a.test/' }), /expected a path/);
  assert.match(problems({}, { upstream: undefined, redirect: '/a' }), /no effect on a redirect/);
  assert.match(problems({ copyHeaders: ['x-user'] }, { cache: true }), /cache: expected false/);
  for (const name of ['grapevine-identity', 'x-forwarded-for', 'content-length', 'host', 'cookie']) {
    assert.match(problems({ copyHeaders: [name] }), /cannot be copied/);
  }
});

test('a body that ends after the request keeps its connection, and an endless one loses it', async (t) => {
  const gateway = await start(t, [{ path: '/**', ...asking() }]);
  const open = [];
  const sockets = new Set();
  gateway.mobile.respondWith((_request, response) => {
    open.push(response);
    sockets.add(response.socket);
    response.write('ok');
  });
  // The gateway may give up on a body while the machine is busy, so one connection that is used again is enough.
  for (let requests = 0; sockets.size === requests; requests++) {
    assert.ok(requests < 20, 'each request has opened a connection');
    assert.equal(await gateway.status('/'), 200);
    open.pop().end();
  }
  for (const rest of ['', 'x'.repeat(100_000)]) {
    assert.equal(await gateway.status('/'), 200);
    const response = open.pop();
    response.write(rest);
    await until('the connection is closed', () => response.closed);
  }
});

test('a service that finds the head too large is asked again, with the query in one header at a time', async (t) => {
  const gateway = await start(t, [{ path: '/**', ...asking() }]);
  gateway.mobile.respondWith(({ rawHeaders }, response) =>
    response.writeHead(rawHeaders.join().length > 4_096 ? 431 : 200).end(),
  );
  const withQuery = (length) => '/a?'.padEnd(length, 'x');
  for (const [target, status, questions] of [
    [withQuery(100), 200, 1],
    [withQuery(1_500), 200, 4],
    [withQuery(3_000), 200, 4],
    [withQuery(5_000), 431, 2],
    ['/'.padEnd(1_500, 'x'), 431, 1],
  ]) {
    assert.deepEqual([await gateway.status(target), gateway.mobile.received.splice(0).length], [status, questions]);
  }
});

test('a long URL does not hide its query from a service, whichever header that reads', async (t) => {
  const gateway = await start(t, [{ path: '/**', ...asking() }]);
  const padded = (query) => `/a?${query}&pad=`.padEnd(1_500, 'x');
  for (const name of ['x-forwarded-uri', 'x-original-uri', 'x-original-url']) {
    gateway.mobile.respondWith(({ headers, rawHeaders }, response) => {
      if (rawHeaders.join().length > 4_096) response.writeHead(431).end();
      else response.writeHead(headers[name].includes('?delete') ? 403 : 200).end();
    });
    assert.deepEqual([await gateway.status(padded('read')), await gateway.status(padded('delete'))], [200, 403], name);
  }
});
