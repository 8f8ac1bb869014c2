import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { test } from 'node:test';
import { configChanges } from '@grapevine/gateway/reload/config-changes.ts';
import { lostOptions } from '@grapevine/gateway/reload/lost-options.ts';
import { authWarnings } from '@grapevine/shared/config/gateway/auth-warnings.ts';
import { checkConfig } from '@grapevine/shared/config/load.ts';
import { problemsOf, start } from './own-routes.fixture.ts';
import { ask } from './support/ask.ts';
import { engines } from './support/running-gateway.ts';

test('a standalone gateway has only the upstreams and routes that are written', () => {
  assert.match(problemsOf([{ path: '/', upstream: 'mobile' }]), /no upstream mobile; expected one of web$/);
  assert.match(problemsOf([{ path: '/**' }, { path: '/a', scopes: 'authenticated' }]), /routes\.1\.path.*move r1/);
  assert.match(problemsOf([{ path: '/a', pages: true }]), /auth\.signIn: is missing/);
  assert.match(problemsOf([], { httpPort: 80 }), /needs gateway\.tls/);
  assert.match(problemsOf([], { tls: { acme: { domains: ['a.test'] } } }), /needs gateway\.httpPort/);
  assert.match(problemsOf([], { tls: { certFile: 'a' } }), /certFile and keyFile, or acme/);
  const { gateway } = checkConfig({ text: 'gateway: {upstreams: {shop: [http://a.test]}}', environment: {} }).config;
  assert.deepEqual(Object.keys(gateway.upstreams), ['web', 'mobile', 'shop']);
});

test('a rewrite moves paths and parameters, names its prefix, and is undone in a Location', async (t) => {
  const gateway = await start(t, [
    { path: '/shop/**', rewrite: '/' },
    { path: '/old/**', rewrite: '/v2' },
    { path: '/git/{user}/**', rewrite: '/users/{user}/repos' },
    { path: '/u/{id}', rewrite: '/users/{id}/' },
    { path: '/docs/**', rewrite: '/manual/' },
    { path: '/**' },
  ]);
  const own = gateway.web.url;
  for (const [path, forwarded, prefix, location, corrected] of [
    ['/shop', '/', '/shop', `${own}/`, '/shop/'],
    ['/shop/a?b=/c', '/a?b=/c', '/shop', `${own}/login?to=a#b`, '/shop/login?to=a#b'],
    ['/shop/a', '/a', '/shop', `${own.replace('http', 'https')}/shop/login`, '/shop/login'],
    ['/shop/a', '/a', '/shop', `${own.replace('http:', '')}/login`, '/shop/login'],
    ['/shop/a', '/a', '/shop', '/login', '/login'],
    ['/old/a', '/v2/a', undefined, `${own}/login`, '/login'],
    ['/u/7?x', '/users/7/?x', undefined, `${own}/users/8/?y`, '/u/8?y'],
    ['/docs', '/manual/', undefined, `${own}/manual/`, '/docs/'],
    ['/docs/a', '/manual/a', undefined, `${own}/manual/b/`, '/docs/b/'],
    ['/shop/a', '/a', '/shop', 'https://pay.test/a', 'https://pay.test/a'],
    ['/old/a/', '/v2/a/', undefined, `${own}/v2/b`, '/old/b'],
    ['/git/a%20b/1?x', '/users/a%20b/repos/1?x', undefined, `${own}/users/c/repos/2`, '/git/c/2'],
    ['/a', '/a', undefined, `${own}/b`, '/b'],
    ['/a', '/a', undefined, Buffer.from(`${own}/é?音#é`).toString('latin1'), '/%C3%A9?%E9%9F%B3#%C3%A9'],
    ['/a', '/a', undefined, `${own}//other.test/`, '/.//other.test/'],
  ]) {
    gateway.web.respondWith(
      (request, response) => void request.resume().on('end', () => response.writeHead(302, { location }).end()),
    );
    const { headers } = await gateway.raw(path, { 'x-forwarded-prefix': '/forged' });
    const received = gateway.last();
    assert.deepEqual(
      [received.url, received.headers['x-forwarded-prefix'], headers.location],
      [forwarded, prefix, corrected],
    );
  }
  assert.match(problemsOf([{ path: '/a/{id}', rewrite: '/b/{other}' }]), /only parameters that path has/);
});

test('rates, address lists and refusals of a route also apply to other spellings of its path', async (t) => {
  const gateway = await start(t, [
    { path: '/login', rate: { perMinute: 3 } },
    { path: '/office/**', ipAccess: { allow: ['10.0.0.0/8'] } },
    { path: '/here/**', ipAccess: { allow: ['127.0.0.0/8'] } },
    { path: '/metrics', respond: { status: 403, body: 'no' } },
    { path: '/robots.txt', respond: { body: 'Disallow: /' } },
    { path: '/files/{name}', rewrite: '/store/public/{name}' },
    { path: '/secrets/{name}', rewrite: '/store/secret/{name}', scopes: 'authenticated' },
    { path: '/**' },
  ]);
  const statuses = async (...paths) => Array.fromAsync(paths, (path) => gateway.status(path));
  assert.deepEqual(
    await statuses('/login', '/LOGIN', '/login/', '/Login', '/login', '/a'),
    [200, 200, 200, 429, 429, 200],
  );
  const { headers } = await gateway.raw('/login');
  assert.equal(headers['ratelimit-policy'], '"route:r0-minute";q=3;w=60');
  assert.match(headers.ratelimit, /^"route:r0-minute";r=0;/);
  assert.deepEqual(
    await statuses('/office/a', '/Office/a', '/here/a', '/metrics', '/METRICS/'),
    [403, 403, 200, 403, 403],
  );
  assert.notEqual(await gateway.status('/files/..%2Fsecret%2Fa'), 200);
  assert.equal((await ask(`${gateway.url}/robots.txt`)).body, 'Disallow: /');
  assert.deepEqual(
    gateway.web.received.map(({ url }) => url),
    ['/login', '/LOGIN', '/login/', '/a', '/here/a'],
  );
});

test('an optional token is checked if it is sent', async (t) => {
  const gateway = await start(t, [
    { path: '/feed/mine', scopes: 'authenticated' },
    { path: '/feed/**', optionalToken: true, claimHeaders: { 'x-user': 'sub' } },
  ]);
  assert.equal(await gateway.status('/feed', { 'x-user': 'forged' }), 200);
  assert.equal(gateway.last().headers['x-user'], undefined);
  assert.equal(await gateway.status('/feed', await gateway.bearer()), 200);
  assert.equal(gateway.last().headers['x-user'], 'alice');
  assert.equal(await gateway.status('/feed', { authorization: 'Bearer wrong' }), 401);
  assert.equal(await gateway.status('/feed/MINE'), 401);
  assert.match(problemsOf([{ path: '/a', optionalToken: true, cache: true }]), /cache: expected false/);
});

test("a route has the gateway's CORS rules, its own, or those of its service", async (t) => {
  const routes = [
    { path: '/own', methods: ['PUT'], cors: { origins: ['https://own.test'] } },
    { path: '/service', scopes: 'a:b', cors: 'upstream' },
    { path: '/**' },
  ];
  const gateway = await start(t, routes, { cors: { origins: ['https://app.test'] } });
  const name = 'access-control-allow-origin';
  gateway.web.respondWith((_, response) => response.writeHead(200, { [name]: 'https://service.test' }).end());
  const send = async (path, origin, method, more = {}) => {
    const { status, headers } = await ask(gateway.url + path, { method, headers: { origin, ...more } });
    return [status, headers[name]];
  };
  const preflight = (path, origin) => send(path, origin, 'OPTIONS', { 'access-control-request-method': 'PUT' });
  assert.deepEqual(await preflight('/own', 'https://own.test'), [204, 'https://own.test']);
  assert.deepEqual(await preflight('/own', 'https://app.test'), [403, undefined]);
  assert.deepEqual(await send('/own', 'https://own.test', 'PUT'), [200, 'https://own.test']);
  assert.deepEqual(await send('/other', 'https://app.test', 'PUT'), [200, 'https://app.test']);
  assert.deepEqual(await preflight('/service', 'https://any.test'), [200, 'https://service.test']);
  assert.deepEqual(await send('/service', 'https://any.test', 'PUT', await gateway.bearer('a:b')), [
    200,
    'https://service.test',
  ]);
  assert.deepEqual(await send('/service', 'https://any.test', 'PUT', { 'access-control-request-method': 'PUT' }), [
    401,
    undefined,
  ]);
});

test('a route sets Host and Authorization, and passes on the methods that it names', async (t) => {
  const set = { host: 'bucket.test', authorization: 'Basic YTpi' };
  const gateway = await start(t, [{ path: '/dav/**', methods: ['PROPFIND'], requestHeaders: { set } }, { path: '/a' }]);
  await ask(`${gateway.url}/dav/a`, { method: 'PROPFIND', headers: { authorization: 'Bearer mine' }, body: '<a/>' });
  const { method, headers, body } = gateway.last();
  assert.deepEqual(
    [method, headers.host, headers.authorization, body],
    ['PROPFIND', set.host, set.authorization, '<a/>'],
  );
  assert.equal((await ask(`${gateway.url}/a`, { method: 'PROPFIND' })).status, 405);
  assert.doesNotMatch(await (await fetch(`${gateway.adminUrl}/routes`)).text(), /YTpi/);
  assert.match(problemsOf([{ path: '/a', engine: 'dispatch', requestHeaders: { set } }]), /only the engine proxy/);
});

test('raw paths reach only their route, and never leave it', async (t) => {
  const gateway = await start(t, [
    { path: '/admin/**', scopes: 'a:b' },
    { path: '/git/**', rawPaths: true },
    { path: '/**' },
  ]);
  for (const path of ['/git/a;v=1', '/git/a%2Fb', '/git/a%2520b', '/git//a', '/git/%FF', '/git/...a']) {
    assert.deepEqual([await gateway.status(path), gateway.last().url], [200, path]);
  }
  const climbing = [
    '..;',
    '..',
    '%2e%2e',
    '%252e%252e',
    'a%2F..%2F..',
    '..%5C',
    '..%3B',
    '%25%32%65%25%32%65',
    '..%00',
  ];
  for (const path of [...climbing.map((up) => `/git/${up}/admin`), '/admin;x/a', '/a;b', '/a%2Fb', '//git/a']) {
    assert.equal(await gateway.status(path), 400, path);
  }
  for (const [stricter, refusal] of [
    [{ scopes: 'a:b' }, 401],
    [{ rate: { perMinute: 1 } }, 429],
    [{ respond: { status: 404 } }, 404],
  ]) {
    const routes = [
      { path: '/Git/{name}/admin', ...stricter },
      { path: '/git/**', rawPaths: true },
    ];
    const guarded = await start(t, routes);
    await guarded.status('/Git/a/admin');
    for (const path of ['/git/a/admin;b', '/git//a/admin', '/git/a%2Fadmin', '/git/a/%2561dmin']) {
      assert.equal(await guarded.status(path), refusal, path);
    }
  }
});

for (const engine of engines) {
  test(`${engine}: text is compressed as the client asks, chunk by chunk, and a broken body stays broken`, async (t) => {
    const gateway = await start(t, [{ path: '/**', compress: true, cache: true, engine }]);
    const text = 'a line of text\n'.repeat(50_000);
    const streams = [];
    gateway.web.respondWith(({ url }, response) => {
      const [type, rule] = [
        url === '/image' ? 'image/png' : 'text/html',
        url === '/fixed' ? 'no-transform' : 'max-age=60',
      ];
      response.writeHead(200, { 'content-type': type, 'cache-control': rule, etag: '"1"' });
      if (url !== '/stream') return void response.end(text);
      streams.push(response);
      response.write('first');
    });
    const read = async (path, accepted) => {
      const response = await fetch(gateway.url + path, { headers: { 'accept-encoding': accepted } });
      assert.equal(await response.text(), text);
      return ['content-encoding', 'etag', 'vary'].map((name) => response.headers.get(name));
    };
    assert.deepEqual(await read('/', 'gzip, br'), ['br', '"1-gv-br"', 'accept-encoding']);
    assert.deepEqual(await read('/', 'gzip, br;q=0'), ['gzip', '"1-gv-gzip"', 'accept-encoding']);
    assert.deepEqual(await read('/', 'identity'), [null, '"1"', 'accept-encoding']);
    assert.equal(gateway.web.started(), 1);
    assert.deepEqual(
      [await read('/image', 'br'), await read('/fixed', 'br')],
      [
        [null, '"1"', null],
        [null, '"1"', null],
      ],
    );
    const reader = (await fetch(`${gateway.url}/stream`, { headers: { 'accept-encoding': 'gzip' } })).body.getReader();
    assert.equal(Buffer.from((await reader.read()).value).toString(), 'first');
    streams[0].destroy();
    await assert.rejects(reader.read());
  });
}

test('another spelling counts against the rates of its route and of all its guards, each by its own key', async (t) => {
  const gateway = await start(t, [
    { path: '/login', rate: { perMinute: 1 } },
    { path: '/a/b', rate: { perMinute: 100 } },
    { path: '/a/**', rate: { perMinute: 1 } },
    { path: '/c', rate: { perMinute: 100 } },
    { path: '/**', scopes: 'authenticated', rate: { perMinute: 2 } },
  ]);
  const token = await gateway.bearer();
  const statuses = async (...paths) => Array.fromAsync(paths, (path) => gateway.status(path, token));
  assert.deepEqual(await statuses('/login', '/LOGIN'), [200, 429]);
  assert.deepEqual(await statuses('/a/x', '/A/b'), [200, 429]);
  assert.deepEqual(await statuses('/C', '/C', '/C'), [200, 200, 429]);
});

test('a blocked spelling keeps no place on the route that it has matched', async (t) => {
  const gateway = await start(t, [
    { path: '/metrics', respond: { status: 403 } },
    { path: '/**', maxInFlight: 2 },
  ]);
  const statuses = await Array.fromAsync(['/METRICS', '/METRICS', '/METRICS', '/a'], (path) => gateway.status(path));
  assert.deepEqual(statuses, [403, 403, 403, 200]);
});

test('a route that responds beside its upstream forwards nothing, not even a part or a preflight request', async (t) => {
  const paused = { upstream: 'web', respond: { status: 503, body: 'Back soon' } };
  const gateway = await start(t, [
    { path: '/git/**', transparent: true, ...paused },
    { path: '/page', upstream: undefined, compose: { log: { path: '/git/log' } } },
    { path: '/shop/**', rewrite: '/' },
  ]);
  for (const path of ['/git/log', '/shop/git/log']) {
    const { status, body } = await ask(gateway.url + path);
    assert.deepEqual([status, body], [503, 'Back soon']);
  }
  const headers = { origin: 'https://a.test', 'access-control-request-method': 'PUT' };
  const preflight = await ask(`${gateway.url}/git/log`, { method: 'OPTIONS', headers });
  assert.deepEqual([preflight.status, preflight.body], [503, '']);
  assert.match((await ask(`${gateway.url}/page`)).body, /UNAVAILABLE/);
  assert.equal(gateway.web.started(), 0);
});

test('a fixed response has no body for HEAD or with status 204', async (t) => {
  const gateway = await start(t, [
    { path: '/long', compress: true, respond: { body: 'a'.repeat(5_000) } },
    { path: '/none', respond: { status: 204, body: 'a' } },
  ]);
  const head = await ask(`${gateway.url}/long`, { method: 'HEAD', headers: { 'accept-encoding': 'gzip' } });
  const none = await ask(`${gateway.url}/none`);
  assert.deepEqual([head.status, head.body, none.status, none.body], [200, '', 204, '']);
});

test('a preflight request without credentials neither sends nor gets a body', async (t) => {
  const gateway = await start(t, [{ path: '/a', scopes: 'a:b', cors: 'upstream' }]);
  gateway.web.respondWith((_, response) => response.end('the same for every method'));
  const headers = { origin: 'https://a.test', 'access-control-request-method': 'PUT' };
  const { status, body } = await ask(`${gateway.url}/a`, { method: 'OPTIONS', headers });
  assert.deepEqual([status, body], [200, '']);
  await fetch(`${gateway.url}/a`, { method: 'OPTIONS', headers, body: 'an order' });
  assert.equal(gateway.web.started(), 1);
  for (const other of [{ methods: ['PUT'] }, { respond: { body: 'secret' } }]) {
    assert.match(problemsOf([{ path: '/a', cors: 'upstream', ...other }]), /cors: .*OPTIONS/);
  }
});

test('no route forwards a header that carries API keys on another', async (t) => {
  const gateway = await start(t, [{ path: '/a', scopes: 'a:b', apiKeyHeader: 'apikey' }, { path: '/**' }]);
  assert.equal(await gateway.status('/b', { apikey: 'secret' }), 200);
  assert.equal(gateway.last().headers.apikey, undefined);
});

test('a redirect with a corrected Location has the cookie of its instance', async (t) => {
  await using upstream = createServer((request, response) => {
    response.writeHead(302, request.url === '/own' ? { location: `${url}/b` } : {}).end();
  });
  await once(upstream.listen(0, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${upstream.address().port}`;
  const gateway = await start(t, [{ path: '/**' }], { upstreams: { web: { instances: [url], sticky: 'cookie' } } });
  const [own, other] = [await gateway.raw('/own'), await gateway.raw('/other')];
  assert.deepEqual([own.headers.location, own.headers['set-cookie']], ['/b', other.headers['set-cookie']]);
});

test('the messages of calls are not compressed, and a 304 varies like the response that it confirms', async (t) => {
  const gateway = await start(t, [{ path: '/**', compress: true }]);
  gateway.web.respondWith(({ url }, response) => {
    if (url === '/known') response.writeHead(304, { vary: 'origin' }).end();
    else response.writeHead(200, { 'content-type': 'application/grpc-web+json' }).end(Buffer.alloc(2_000));
  });
  const accepts = { 'accept-encoding': 'gzip' };
  assert.equal((await gateway.raw('/call', accepts)).headers['content-encoding'], undefined);
  assert.equal((await gateway.raw('/known', accepts)).headers.vary, 'origin, accept-encoding');
});

test('a service called web is no BFF: its uploads count once, and a reload can rename it', async (t) => {
  const gateway = await start(t, [{ path: '/**', scopes: 'authenticated' }], {
    rateLimit: { principal: { perMinute: 3 } },
  });
  const upload = { method: 'POST', headers: await gateway.bearer(), body: 'a'.repeat(50_000) };
  assert.equal((await ask(gateway.url, upload)).status, 200);
  assert.equal((await ask(gateway.url, upload)).status, 200);
  const [before, next] = ['web', 'shop'].map((name) =>
    checkConfig({ text: `gateway: {standalone: true, upstreams: {${name}: [http://a.test]}}`, environment: {} }),
  );
  assert.deepEqual(lostOptions(before, next, configChanges(before.config, next.config)), []);
});

test('the main issuer of a standalone gateway is a provider, and gets the warnings for one', () => {
  const auth = "{issuer: 'https://login.test', requireAudience: false, claims: {subject: oid}}";
  const { config } = checkConfig({ text: `gateway: {standalone: true, auth: ${auth}}`, environment: {} });
  assert.match([...authWarnings(config.gateway)].join('\n'), /^gateway\.auth accepts the tokens of all[^\n]*$/);
});

test('a page may read another spelling of a path only if all its routes allow the origin', async (t) => {
  const gateway = await start(t, [
    { path: '/office/**', ipAccess: { allow: ['127.0.0.0/8'] } },
    { path: '/partners/**', cors: { origins: ['https://partner.test'], methods: ['GET'] } },
    { path: '/plain/**' },
    { path: '/**', cors: { origins: ['*'] } },
  ]);
  const allowed = async (path, origin) => (await gateway.raw(path, { origin })).headers['access-control-allow-origin'];
  assert.equal(await allowed('/PLAIN/a', 'https://any.test'), '*');
  assert.equal(await allowed('/OFFICE/a', 'https://any.test'), undefined);
  assert.equal(await allowed('/PARTNERS/a', 'https://any.test'), undefined);
  assert.equal(await allowed('/PARTNERS/a', 'https://partner.test'), 'https://partner.test');
  const headers = { origin: 'https://partner.test', 'access-control-request-method': 'PUT' };
  const preflight = await ask(`${gateway.url}/PARTNERS/a`, { method: 'OPTIONS', headers });
  assert.equal(preflight.headers['access-control-allow-methods'], 'GET');
});

test('a raw path that looks like the URL of another host is forwarded as it is', async (t) => {
  const gateway = await start(t, [{ path: '/**', rawPaths: true }]);
  assert.deepEqual([await gateway.status('//a%2Fb?c'), gateway.last().url], [200, '//a%2Fb?c']);
});

test('Host must be a name or an address, with at most a numeric port', async (t) => {
  const gateway = await start(t, [{ path: '/**' }]);
  for (const host of ['a.test', 'A.test.:80', 'my_app:', '10.0.0.1:1', '[::1]', '[::ffff:10.0.0.1]:80']) {
    assert.equal(await gateway.status('/', { host }), 200, host);
  }
  for (const host of ['a.test:x', 'a.test:80:80', 'a.test..', '.a.test', ':80', '[a.test]', 'a.test]', '[::1]x']) {
    assert.equal(await gateway.status('/', { host }), 400, host);
  }
});

test('a Location gets its prefix once, also from a service whose own paths begin like it', async (t) => {
  const gateway = await start(t, [
    { path: '/orders/**', rewrite: '/' },
    { path: '/bills/bills/**', rewrite: '/bills' },
  ]);
  for (const [path, status, sent, corrected] of [
    ['/orders/orders', 201, '/orders/7', '/orders/orders/7'],
    ['/orders/orders/?a', 201, '/orders/7/', '/orders/orders/7/'],
    ['/bills/bills', 303, '/bills/7', '/bills/bills/7'],
    // In these cases, the service has added the prefix.
    ['/orders/orders', 201, '/orders/orders/7', '/orders/orders/7'],
    ['/orders/orders', 201, '/orders/jobs/7', '/orders/jobs/7'],
    ['/orders/orders', 302, '/orders/login', '/orders/login'],
    ['/orders', 201, '/orders/7', '/orders/7'],
    ['/orders', 201, '/orders', '/orders'],
  ]) {
    gateway.web.respondWith((_, response) => response.writeHead(status, { location: gateway.web.url + sent }).end());
    const { headers } = await ask(gateway.url + path, { method: 'POST' });
    assert.equal(headers.location, corrected, `${path} ${status} ${sent}`);
  }
});

test('a Location outside a rewrite follows another route, and keeps its address if none leads there', async (t) => {
  const gateway = await start(t, [
    { path: '/api/**', rewrite: '/v2' },
    { path: '/account/**', rewrite: '/users' },
    { path: '/files/**', hosts: ['other.test'] },
    { path: '/**', upstream: 'mobile' },
  ]);
  const own = gateway.web.url;
  for (const [location, corrected] of [
    [`${own}/users/login?a`, '/account/login?a'],
    [`${own}/files/a`, `${own}/files/a`],
  ]) {
    gateway.web.respondWith((_, response) => response.writeHead(302, { location }).end());
    assert.equal((await gateway.raw('/api/a')).headers.location, corrected);
  }
});

test('a raw path that a lenient decoder would climb in passes the rules of all routes', async (t) => {
  const gateway = await start(t, [
    { path: '/admin/**', scopes: 'a:b' },
    { path: '/**', rawPaths: true },
  ]);
  for (const up of ['%u002e%u002e/', '%25u002E./', '..%u002f', '%c0%ae%C0%AE/', '..%c1%9c', '..%e0%80%af']) {
    assert.equal(await gateway.status(`/files/${up}admin`), 401, up);
  }
  for (const name of ['%C0-la-carte', '%u00e9', '100%', '%E0%A4%85;a']) {
    assert.equal(await gateway.status(`/files/${name}`), 200, name);
  }
});

test("OPTIONS with a key in the route's own header is checked like any other request", async (t) => {
  const gateway = await start(t, [{ path: '/', scopes: 'authenticated', apiKeyHeader: 'apikey' }]);
  assert.equal((await ask(gateway.url, { method: 'OPTIONS' })).status, 204);
  assert.equal((await ask(gateway.url, { method: 'OPTIONS', headers: { apikey: 'wrong' } })).status, 401);
});

test('a Location below an exact route, or beside a route without a rewrite, follows a route that serves it', async (t) => {
  const gateway = await start(t, [
    { path: '/carts/{user}', rewrite: '/users/{user}/cart' },
    { path: '/checkout' },
    { path: '/shop/**', rewrite: '/' },
  ]);
  for (const [path, target, expected] of [
    ['/carts/ada', '/users/ada/cart/items/3', '/shop/users/ada/cart/items/3'],
    ['/carts/ada', '/users/bob/cart?a', '/carts/bob?a'],
    ['/checkout', '/orders/7', '/shop/orders/7'],
    ['/checkout', '/checkout?a', '/checkout?a'],
  ]) {
    gateway.web.respondWith((_request, response) =>
      response.writeHead(303, { location: gateway.web.url + target }).end(),
    );
    assert.equal((await gateway.raw(path)).headers.location, expected);
  }
});

test('a Location below an exact route loses its address, also if another upstream serves that path', async (t) => {
  const gateway = await start(t, [
    { path: '/carts/{user}', rewrite: '/users/{user}/cart' },
    { path: '/carts/{user}/items/**', upstream: 'mobile' },
  ]);
  const location = `${gateway.web.url}/users/ada/cart/items/3`;
  gateway.web.respondWith((_request, response) => response.writeHead(303, { location }).end());
  assert.equal((await gateway.raw('/carts/ada')).headers.location, '/carts/ada/items/3');
});

test('no rule for headers hides that a response depends on Origin', async (t) => {
  const origin = 'https://app.example';
  const routes = [
    { path: '/set', responseHeaders: { set: { vary: 'accept-language' } } },
    { path: '/removed', responseHeaders: { remove: ['vary'] } },
  ];
  const gateway = await start(t, routes, { cors: { origins: [origin] } });
  gateway.web.respondWith((_request, response) => response.writeHead(200, { vary: 'accept' }).end());
  assert.equal((await gateway.raw('/set', { origin })).headers.vary, 'origin, accept-language');
  assert.equal((await gateway.raw('/removed', { origin })).headers.vary, 'origin');
});

test('a redirect can lead to another host', async (t) => {
  const redirect = 'https://docs.example:8443/a?b#c';
  const gateway = await start(t, [{ path: '/docs/**', upstream: undefined, redirect }]);
  const { statusCode, headers } = await gateway.raw('/docs/@evil.example?d');
  assert.deepEqual([statusCode, headers.location], [302, redirect]);
  for (const wrong of ['docs.example', 'https://', 'https:///a', 'https://a:b', 'javascript:a', 'https://a/ b']) {
    assert.match(problemsOf([{ path: '/', upstream: undefined, redirect: wrong }]), /redirect: expected a path/, wrong);
  }
});

test('the challenge of a 401 fits the credential that was checked', async (t) => {
  const gateway = await start(t, [{ path: '/', scopes: 'authenticated', apiKeyHeader: 'apikey' }]);
  for (const [headers, challenge] of [
    [{}, 'Bearer realm="grapevine"'],
    [{ authorization: 'Basic YTpi' }, 'Bearer realm="grapevine"'],
    [{ authorization: 'Bearer wrong' }, 'Bearer realm="grapevine", error="invalid_token"'],
    [{ authorization: 'ApiKey wrong' }, 'ApiKey realm="grapevine"'],
    [{ apikey: 'wrong' }, 'ApiKey realm="grapevine"'],
    [{ apikey: 'wrong', authorization: 'Bearer other' }, 'ApiKey realm="grapevine"'],
  ]) {
    assert.equal((await gateway.raw('/', headers)).headers['www-authenticate'], challenge, JSON.stringify(headers));
  }
});
