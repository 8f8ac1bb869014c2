/** The upstream `mobile` admits requests here, and refreshes its session with each one. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { WebSocket } from 'ws';
import { start } from './own-routes.fixture.ts';
import { ask } from './support/ask.ts';
import { echoWebSocket } from './support/echo-websockets.ts';
import { Http2Client } from './support/http2-client.ts';

const asking = (path = '/check') => ({ forwardAuth: { upstream: 'mobile', path, timeoutMs: 60_000 } });
const json = { 'content-type': 'application/json' };

/** Like a provider whose refresh tokens work once, the service admits only the newest cookie. */
async function startRefreshing(t, routes) {
  const gateway = await start(t, routes);
  let newest = 0;
  gateway.mobile.respondWith(({ headers, url }, response) => {
    if (url === '/refuse' || !headers.cookie?.split('; ').includes(`id=${newest}`)) response.writeHead(401).end();
    else if (url === '/fail') response.writeHead(500).end();
    else response.writeHead(200, { 'set-cookie': `id=${++newest}; Path=/` }).end();
  });
  gateway.web.respondWith((_request, response) => response.writeHead(200, json).end('1'));
  return { ...gateway, session: () => ({ cookie: `a=b; id=${newest}` }), refreshed: () => `id=${newest}; Path=/` };
}

test('every kind of response has the refreshed cookie once, and no shared cache may store it', async (t) => {
  const responseHeaders = { set: { 'cache-control': 'public, max-age=60' }, remove: ['set-cookie'] };
  const composed = (...paths) => ({
    upstream: undefined,
    compose: Object.fromEntries(paths.map((path, index) => [`part${index}`, { path }])),
  });
  const gateway = await startRefreshing(t, [
    { path: '/plain', ...asking() },
    { path: '/cached', cache: true, ...asking() },
    { path: '/rules', responseHeaders, ...asking() },
    { path: '/fixed', respond: {}, ...asking() },
    { path: '/broken', ...asking() },
    { path: '/part', ...composed('/plain'), responseHeaders },
    { path: '/both', ...composed('/plain'), ...asking() },
    { path: '/failed-part', ...composed('/broken') },
    { path: '/guarded', ...asking('/other') },
    { path: '/refused', ...asking('/refuse') },
    { path: '/failed', ...asking('/fail') },
    { path: '/**', ...asking() },
  ]);
  gateway.web.respondWith(({ url, socket }, response) =>
    url === '/broken' ? socket.destroy() : response.writeHead(200, { ...json, 'cache-control': 'max-age=60' }).end('1'),
  );
  const pathsByStatus = {
    200: ['/plain', '/cached', '/cached', '/rules', '/fixed', '/part', '/both', '/GUARDED'],
    401: ['/REFUSED'],
    502: ['/FAILED', '/broken', '/failed-part'],
  };
  const http2 = new Http2Client(gateway.url);
  t.after(() => http2.close());
  for (const send of [(path, headers) => ask(gateway.url + path, { headers }), (...sent) => http2.ask(...sent)]) {
    for (const [expected, paths] of Object.entries(pathsByStatus)) {
      for (const path of paths) {
        const { status, headers } = await send(path, gateway.session());
        assert.deepEqual([status, headers['set-cookie']], [Number(expected), [gateway.refreshed()]], path);
        assert.match(headers['cache-control'], /private|no-store/, path);
      }
    }
  }
});

test('the gateway’s cache gives the cookie to nobody else', async (t) => {
  const gateway = await startRefreshing(t, [{ path: '/', cache: true, ...asking() }]);
  gateway.web.respondWith((_request, response) => response.writeHead(200, { 'cache-control': 'max-age=60' }).end());
  assert.deepEqual((await gateway.raw('/', gateway.session())).headers['set-cookie'], [gateway.refreshed()]);
  gateway.mobile.respondWith((_request, response) => response.end());
  const { headers } = await gateway.raw('/');
  assert.match(headers['cache-status'], /hit/);
  assert.equal(headers['set-cookie'], undefined);
});

test('the cookies of the upstream come last, and the service cannot set those of the gateway', async (t) => {
  const gateway = await start(t, [{ path: '/', ...asking() }]);
  const ofService = ['id=; Path=/old; Max-Age=0', 'id=1; Path=/', 'name=Ã©'];
  const setting = (lines) => (_request, response) => response.writeHead(200, { 'set-cookie': lines }).end();
  gateway.mobile.respondWith(setting([...ofService, 'grapevine-session=a']));
  gateway.web.respondWith(setting(['id=; Max-Age=0']));
  assert.deepEqual((await gateway.raw('/')).headers['set-cookie'], [...ofService, 'id=; Max-Age=0']);
});

test('an error of the gateway keeps the bytes of a cookie', async (t) => {
  const gateway = await start(t, [{ path: '/', ...asking() }]);
  gateway.mobile.respondWith((_request, response) => response.writeHead(200, { 'set-cookie': 'name=Ã©' }).end());
  gateway.web.respondWith(({ socket }) => socket.destroy());
  const { statusCode, headers } = await gateway.raw('/');
  assert.deepEqual([statusCode, headers['set-cookie']], [502, ['name=Ã©']]);
});

test('a later question has the cookies that an earlier one has set, and not those that it has removed', async (t) => {
  const gateway = await start(t, [{ path: '/', transparent: true, ...asking() }]);
  const lines = ['id=; Max-Age=0', 'id_0=a=; Path=/', 'id_1=b'];
  gateway.mobile.respondWith((_request, response) => response.writeHead(200, { 'set-cookie': lines }).end());
  const headers = { cookie: 'id=old; theme=dark', 'x-http-method-override': 'PUT' };
  assert.deepEqual((await ask(gateway.url, { method: 'POST', headers })).headers['set-cookie'], lines);
  assert.deepEqual(
    gateway.mobile.received.map((asked) => asked.headers.cookie),
    [headers.cookie, 'theme=dark; id_0=a=; id_1=b'],
  );
  assert.equal(gateway.last().headers.cookie, headers.cookie);
});

test('if a later question renews the session and its headers, all questions are asked once more', async (t) => {
  const forwardAuth = { ...asking().forwardAuth, copyHeaders: ['x-token'] };
  const gateway = await start(t, [{ path: '/', transparent: true, forwardAuth }]);
  const putWhile = async (renews) => {
    let [questions, token] = [0, 0];
    gateway.mobile.respondWith((_request, response) => {
      if (renews(++questions)) response.setHeader('set-cookie', `id=${++token}`);
      response.writeHead(200, { 'x-token': token }).end();
    });
    const { status } = await ask(gateway.url, { method: 'POST', headers: { 'x-http-method-override': 'PUT' } });
    return { status, questions };
  };
  assert.deepEqual(await putWhile((question) => question === 2), { status: 200, questions: 4 });
  assert.equal(gateway.last().headers['x-token'], '1');
  assert.deepEqual(await putWhile(() => true), { status: 403, questions: 4 });
});

test('the handshake of a WebSocket has the refreshed cookie', async (t) => {
  const gateway = await startRefreshing(t, [{ path: '/', webSockets: true, ...asking() }]);
  gateway.web.upgradeWith((request, socket) => echoWebSocket(request, socket));
  const socket = new WebSocket(gateway.url, { headers: gateway.session() });
  const [[{ headers }]] = await Promise.all([once(socket, 'upgrade'), once(socket, 'open')]);
  socket.terminate();
  assert.deepEqual(headers['set-cookie'], [gateway.refreshed()]);
});
