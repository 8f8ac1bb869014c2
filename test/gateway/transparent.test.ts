import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { test } from 'node:test';
import { problemsOf, start } from './own-routes.fixture.ts';
import { ask } from './support/ask.ts';

const headers = { host: 'app.test', authorization: 'AWS4 a', 'x-api-key': 'b', 'x-amz-meta-user_id': 'c' };
const keptBy = (gateway) => Object.keys(headers).filter((name) => gateway.last().headers[name] === headers[name]);

test('a transparent route passes on method, path, headers and a large body', async (t) => {
  const gateway = await start(t, [{ path: '/**', transparent: true }]);
  const body = 'x'.repeat(3 * 1024 ** 2);
  assert.equal((await ask(`${gateway.url}/a%2Fb//c;d`, { method: 'REPORT', headers, body })).status, 200);
  const received = gateway.last();
  assert.deepEqual([received.method, received.url, received.body.length], ['REPORT', '/a%2Fb//c;d', body.length]);
  assert.deepEqual(keptBy(gateway), Object.keys(headers));
});

test('its own options come before the defaults, and conflict with none of them', async (t) => {
  const cases = [
    [{ transparent: false }, []],
    [{ keepHeaders: ['*_*'], methods: ['GET'] }, ['x-amz-meta-user_id']],
    [{ engine: 'dispatch' }, ['authorization', 'x-api-key', 'x-amz-meta-user_id']],
    [{ requestHeaders: { set: { host: 'a', authorization: 'b' } } }, ['x-api-key', 'x-amz-meta-user_id']],
    [{ requestHeaders: { remove: ['x-api-key', 'x-amz-meta-user-id'] } }, ['host', 'authorization']],
  ];
  const gateway = await start(
    t,
    cases.map(([options], index) => ({ path: `/${index}`, transparent: true, ...options })),
  );
  for (const [index, [options, kept]] of cases.entries()) {
    assert.equal(await gateway.status(`/${index}`, headers), 200);
    assert.deepEqual(keptBy(gateway), kept, JSON.stringify(options));
  }
  assert.match(problemsOf([{ path: '/', transparent: true, cache: true }]), /cache: expected false.*transparent/);
  assert.match(problemsOf([{ path: '/', transparent: true, respond: {} }]), /transparent: has no effect/);
  assert.match(problemsOf([{ path: '/', transparent: true, methods: 'GET' }]), /routes\.0\.methods/);
});

test('no spelling of a header forges an identity, an address, a path or a claim', async (t) => {
  const claimHeaders = { 'x-user': 'sub', 'x.team': 'team', 'x-api-key': 'key' };
  const gateway = await start(t, [
    { path: '/mine', scopes: 'authenticated', claimHeaders },
    { path: '/plain' },
    { path: '/**', transparent: true },
  ]);
  const names = [
    'X-User',
    'x-team',
    'x-api-key',
    'grapevine-identity',
    'x-forwarded-for',
    'x-real-ip',
    'x-original-url',
    'SCRIPT-NAME',
    'PATH-INFO',
    'x-script-name',
    'proxy',
  ];
  for (const separator of "-_.!#$%&'*+^`|~") {
    const forged = Object.fromEntries(names.map((name) => [name.replaceAll('-', separator), 'forged']));
    for (const path of ['/plain', '/transparent']) {
      assert.equal(await gateway.status(path, forged), 200);
      assert.doesNotMatch(gateway.last().rawHeaders.join(), /forged/);
    }
  }
});

test('scopes and rates apply, and a preflight request does not get around them', async (t) => {
  const gateway = await start(t, [{ path: '/**', transparent: true, scopes: 'a:b', rate: { perMinute: 1 } }]);
  const preflight = { origin: 'https://a.test', 'access-control-request-method': 'GET' };
  await ask(gateway.url, { method: 'OPTIONS', headers: preflight });
  const callers = [{}, await gateway.bearer(), await gateway.bearer('a:b'), await gateway.bearer('a:b')];
  assert.deepEqual(await Array.fromAsync(callers, (one) => gateway.status('/', one)), [401, 403, 200, 429]);
  assert.equal(gateway.web.received.length, 1);
});

test('a route that removes an unusual spelling of a header still forwards the usual one', async (t) => {
  const gateway = await start(t, [{ path: '/', requestHeaders: { remove: ['x.tenant'] } }]);
  await gateway.status('/', { 'x.tenant': 'a', 'x-tenant': 'b', 'app.version': 'c' });
  const received = ['x.tenant', 'x-tenant', 'app.version'].map((name) => gateway.last().headers[name]);
  assert.deepEqual(received, [undefined, 'b', 'c']);
});

test('no client can ask a process behind the gateway for the report on its files', async (t) => {
  const gateway = await start(t, [{ path: '/bff/**', rewrite: '/', transparent: true }]);
  await gateway.raw('/bff/a', { 'grapevine-files': '1' });
  assert.equal(gateway.last().headers['grapevine-files'], undefined);
});

test('no other request gets a connection on which a user has signed in', async (t) => {
  // This server ignores `Connection: close`. It responds with the number of requests that the connection has had.
  const upstream = createServer((socket) => {
    let requests = 0;
    socket.on('data', () => socket.write(`HTTP/1.1 200 OK\r\ncontent-length: 0\r\nx-count: ${++requests}\r\n\r\n`));
    socket.on('error', () => {});
  });
  t.after(() => upstream.close());
  await once(upstream.listen(0, '127.0.0.1'), 'listening');
  const engines = ['proxy', 'dispatch'];
  const routes = engines.map((engine) => ({ path: `/${engine}`, transparent: true, engine }));
  const web = { instances: [`http://127.0.0.1:${upstream.address().port}`], healthCheck: 'none' };
  const gateway = await start(t, routes, { upstreams: { web } });
  for (const engine of engines) {
    for (const scheme of ['NTLM', 'negotiate', 'Kerberos', 'Basic']) {
      assert.equal(await gateway.status(`/${engine}`, { authorization: `${scheme} YQ==` }), 200);
      const next = await gateway.raw(`/${engine}`);
      assert.equal(next.headers['x-count'] === '1', scheme !== 'Basic', `${engine} ${scheme}`);
    }
  }
});

test('a transparent route adds no header that changes how a browser treats the response', async (t) => {
  const responseHeaders = { set: { 'x-frame-options': 'DENY' } };
  const gateway = await start(t, [
    { path: '/plain' },
    { path: '/set', transparent: true, responseHeaders },
    { path: '/**', transparent: true },
  ]);
  gateway.web.respondWith((_request, response) => response.writeHead(200, { 'x-own': '1' }).end());
  const harmless = /^(connection|content-length|date|keep-alive|ratelimit.*|transfer-encoding|x-request-id)$/;
  const namesAt = async (path) => Object.keys((await gateway.raw(path)).headers).filter((name) => !harmless.test(name));
  assert.deepEqual(await namesAt('/logo.png'), ['x-own']);
  assert.deepEqual(await namesAt('/set'), ['x-own', 'x-frame-options']);
  assert.ok((await namesAt('/plain')).includes('cross-origin-resource-policy'));
});

test('the upstream gets the port of the URL, or the one that its route sets, and never the client’s header', async (t) => {
  const routes = [
    { path: '/set', requestHeaders: { set: { 'x-forwarded-port': '8443' } } },
    { path: '/**', transparent: true },
  ];
  const gateway = await start(t, routes, { ipAccess: { trustedProxies: ['127.0.0.1'] } });
  for (const [path, sent, port] of [
    ['/', {}, String(gateway.port)],
    ['/', { host: 'a.test' }, '80'],
    ['/', { host: 'a.test', 'x-forwarded-proto': 'https' }, '443'],
    ['/', { host: '[::1]' }, '80'],
    ['/', { host: '[::1]:081' }, '81'],
    ['/', { host: 'a.test:' }, '80'],
    ['/', { host: 'a.test:65536' }, '80'],
    ['/set', { host: 'a.test:81' }, '8443'],
  ]) {
    await gateway.raw(path, { ...sent, 'x-forwarded-port': '1', x_forwarded_port: '1' });
    const { headers } = gateway.last();
    assert.deepEqual([headers['x-forwarded-port'], headers['x_forwarded_port']], [port, undefined], sent.host);
  }
});
