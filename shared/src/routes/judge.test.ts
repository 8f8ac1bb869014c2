import assert from 'node:assert/strict';
import { test } from 'node:test';
import { allMethods } from '../config/gateway/methods.ts';
import { loadConfig } from '../config/load.ts';
import { GrapevineError } from '../errors/grapevine-error.ts';
import { RouteTable } from './route-table.ts';

const dav = ['GET', 'PUT', 'DELETE', 'PROPFIND', 'COPY', 'MOVE'];
const open = (path, more = {}) => ({ path, upstream: 'app', scopes: 'public', ...more });
const needs = (scopes, path, more = {}) => open(path, { scopes, ...more });
const block = (path, more = {}) => ({ path, scopes: 'public', respond: { status: 403 }, ...more });

function tableOf(...routes) {
  const gateway = {
    standalone: true,
    upstreams: { app: ['http://app.test'], other: ['http://other.test'] },
    routes: routes.map((route, index) => ({ name: `r${index}`, ...route })),
  };
  const config = loadConfig({ text: JSON.stringify({ gateway }), environment: {} });
  return new RouteTable(config.gateway, { development: false });
}

/** Returns what a request needs: its scopes, `open`, `blocked`, or the code of its error. */
function outcomeOf(table, line, headers = {}) {
  const [url, method = 'GET'] = line.split(' ').reverse();
  try {
    const verdict = table.find({ url, method, headers: { host: 'www.test', ...headers } });
    if (verdict.route.config.respond !== undefined) return 'blocked';
    return [...new Set(verdict.scopes.flat())].sort().join(' ') || 'open';
  } catch (error) {
    if (error instanceof GrapevineError) return error.code;
    throw error;
  }
}

/** Each case is a request, what it needs, and perhaps its headers. */
function expectOutcomes(routes, cases) {
  const table = tableOf(...routes);
  for (const [line, expected, headers] of [...cases, ...cases]) {
    assert.equal(outcomeOf(table, line, headers), expected, `${line} ${JSON.stringify(headers ?? {})}`);
  }
}

test('an encoded slash needs what its path needs as a name and as a path, in any order of the routes', () => {
  const routes = [open('/users/{id}'), needs('orders', '/users/{id}/orders'), needs('admin', '/admin/**')];
  for (const ordered of [routes, routes.toReversed()]) {
    expectOutcomes(ordered, [
      ['/users/ada', 'open'],
      ['/users/https%3A%2F%2Fa.test%2Fb', 'open'],
      ['/users/ada%2Forders', 'orders'],
      ['/users/ada%2F%2FORDERS%2F', 'orders'],
      ['/users/.%2Fada%2Forders', 'orders'],
      ['/users/..%2Fadmin', 'admin'],
      ['/users/..%20%2Fadmin', 'admin'],
      [`/users/${'a%2F'.repeat(200)}`, 'BAD_REQUEST'],
    ]);
  }
});

test('a server may split a path without resolving its dots', () => {
  expectOutcomes(
    [open('/users/{id}'), needs('orders', '/users/{id}/orders'), open('/**')],
    [['/users/..%2Forders', 'orders']],
  );
});

test('an encoded .. does not lead where no route does', () => {
  expectOutcomes(
    [open('/files/{name}'), open('/docs/**', { methods: ['GET'] })],
    [
      ['/files/a%2F..%2Fb', 'open'],
      ['/files/..%2Fdocs%2Fa', 'open'],
      ['PUT /files/..%2Fdocs%2Fa', 'BAD_REQUEST'],
      ['/files/..%2Fsecret', 'BAD_REQUEST'],
    ],
  );
});

test('a path also needs what its beginning needs, up to a character at which a server may end it', () => {
  expectOutcomes(
    [needs('admin', '/app/export'), needs('keys', '/app/{user}/keys'), open('/app/**', { rawPaths: true })],
    [
      ...['%3F', '%23', '%3fa/b', '/%23', '%20%3F', '/a/..%3F', '%C2%85', '%E2%80%A8', '%EE%80%80'].map((end) => [
        `/app/export${end}`,
        'admin',
      ]),
      ['/app/a%23/keys%3F', 'keys'],
      ['/app/a%C2%85/keys%23', 'keys'],
      ['/app/..%3F', 'BAD_REQUEST'],
      ['/app/why%3F.txt', 'open'],
      ['/app/c%23/%231.txt', 'open'],
    ],
  );
});

test('a path also needs what it needs without the white space at its end', () => {
  const ends = ['/%20', '/%20%20', '%2F%20', '%C2%A0', '/%C2%A0', '%EF%BB%BF', '/%20%C2%A0', '/a/..%C2%A0'];
  expectOutcomes(
    [needs('admin', '/export'), open('/**', { rawPaths: true })],
    [...ends.map((end) => [`/export${end}`, 'admin']), ['/export/%20/a', 'open'], ['/export/a%20', 'open']],
  );
  expectOutcomes(
    [block('/users'), open('/users/{id}')],
    [
      ['/users/%20', 'blocked'],
      ['/users/..%C2%A0', 'BAD_REQUEST'],
      ['/users/ada%20', 'open'],
    ],
  );
});

test('a path that begins with an encoded slash also needs what follows the host name in it', () => {
  const paths = ['/%2Fx/export', '/%2F%2Fx/export', '/%2Fx%2Fexport', '/%2Fx/export%3F'];
  expectOutcomes(
    [needs('admin', '/export'), open('/**', { rawPaths: true })],
    [...paths.map((path) => [path, 'admin']), ['/%2Fx/y/export', 'open'], ['/a/%2Fx/export', 'open']],
  );
});

test('the characters of ordinary names end no path', () => {
  const characters = [...' !"$%&\'()*+,-.:<=>@[]^_`{|}~éß東？€😀\u0301\u00a0\u200d'];
  expectOutcomes(
    [needs('admin', '/export'), open('/**')],
    characters.map((character) => [`/export${encodeURIComponent(character)}x`, 'open']),
  );
});

test('an encoded ? in a parameter drops the segments after it, also those of a rewrite', () => {
  const avatar = open('/users/{id}/avatar');
  const cart = open('/carts/{id}', { rewrite: '/users/{id}/cart' });
  expectOutcomes([avatar], [['/users/ada%3F/avatar', 'open']]);
  expectOutcomes(
    [avatar, cart, needs('admin', '/users/{id}'), open('/files/{name}')],
    [
      ['/users/ada%3F/avatar', 'admin'],
      ['/carts/ada%23', 'admin'],
      ['/files/a%3F%2F..%2F..%2Fusers%2Fada%3F', 'admin'],
    ],
  );
});

test('a block holds where an encoded ? drops the segments after a parameter', () => {
  const hidden = (path) => block(path, { respond: { status: 404 } });
  for (const more of [{}, { rewrite: '/people' }]) {
    expectOutcomes(
      [
        ...['/users', '/users/boss', '/users/{id}/keys'].map(hidden),
        open('/users/{id}/avatar', more),
        open('/all/**', { rewrite: '/' }),
      ],
      [
        ['/users/%3F/avatar', 'blocked'],
        ['/users/boss%3F/avatar', 'blocked'],
        ['/users/ada%2Fkeys%23/avatar', 'blocked'],
        ['/users/ada%3F/avatar', 'open'],
        ['/users/boss/avatar', 'open'],
        ['/all/users/boss', 'open'],
      ],
    );
  }
});

test('a destination can have ? and # in its name, and also needs what its beginning needs', () => {
  expectOutcomes(
    [needs('admin', '/dav/private/**'), open('/dav/**', { methods: dav })],
    [
      ['MOVE /dav/a', 'open', { destination: '/dav/c%23/why%3F.txt' }],
      ['MOVE /dav/a', 'admin', { destination: '/dav/private%3F' }],
      ['MOVE /dav/a', 'BAD_REQUEST', { destination: '/dav/..%3F' }],
    ],
  );
});

test('a route opens what lies within a broader one, but not what a narrower one protects', () => {
  expectOutcomes(
    [open('/assets/**'), open('/login'), needs('maps', '/{any}/maps/**'), needs('user', '/**')],
    [
      ['/assets/app.js', 'open'],
      ['POST /login', 'open'],
      ['/LOGIN', 'user'],
      ['/assets/maps/app.js', 'maps'],
    ],
  );
});

test('a rewritten request needs what a direct one for the same path needs', () => {
  expectOutcomes(
    [
      open('/admin/login'),
      needs('admin', '/admin/**'),
      needs('cart', '/carts/{user}', { rewrite: '/users/{user}/cart' }),
      open('/shop/**', { rewrite: '/' }),
      open('/blog/**', { rewrite: '/', upstream: 'other' }),
    ],
    [
      ['/shop/', 'open'],
      ['/shop/admin/users', 'admin'],
      ['/shop/admin/login', 'open'],
      ['/shop/admin/LOGIN', 'admin'],
      ['/shop/users/ada/cart', 'cart'],
      ['/blog/admin/users', 'open'],
    ],
  );
});

test('a route that never gets its requests is no exception', () => {
  expectOutcomes(
    [needs('admin', '/admin/**', { methods: ['POST'] }), open('/admin/login'), open('/shop/**', { rewrite: '/' })],
    [
      ['/shop/admin/login', 'open'],
      ['POST /shop/admin/login', 'admin'],
    ],
  );
});

test('of two routes to the same paths, each is on purpose, unless the other has only some methods', () => {
  expectOutcomes(
    [
      needs('old', '/v1/**', { rewrite: '/' }),
      open('/v2/**', { rewrite: '/' }),
      needs('erase', '/**', { methods: ['DELETE'] }),
    ],
    [
      ['/v1/a', 'old'],
      ['/v2/a', 'open'],
      ['DELETE /v2/a', 'erase'],
    ],
  );
});

test('hosts separate the resources of an upstream only if it gets Host', () => {
  const routes = (more) => [needs('admin', '/admin/**', { hosts: ['admin.test'], ...more }), open('/**', more)];
  expectOutcomes(routes({}), [['/admin/a', 'admin']]);
  expectOutcomes(routes({ keepHeaders: ['host'] }), [
    ['/admin/a', 'open'],
    ['/ADMIN/a', 'admin', { host: 'Admin.test.:80' }],
  ]);
  const to = (host) => ({ requestHeaders: { set: { host } } });
  expectOutcomes(
    [
      needs('admin', '/admin/**', to('a.test')),
      open('/a/**', { rewrite: '/', ...to('A.test:81') }),
      open('/**', to('b.test')),
    ],
    [
      ['/a/admin', 'admin'],
      ['/ADMIN', 'open'],
    ],
  );
});

test('routes that treat Host differently may reach the same site', () => {
  const setHost = { requestHeaders: { set: { host: 'localhost' } } };
  for (const more of [{}, { keepHeaders: ['host'] }]) {
    expectOutcomes([needs('admin', '/admin/**', setHost), open('/**', more)], [['/ADMIN/a', 'admin']]);
  }
  const site = needs('admin', '/**', { hosts: ['admin.test'], keepHeaders: ['host'] });
  expectOutcomes([site, open('/**')], [['/a', 'open']]);
});

test('a block protects what its path would lead to, for the hosts that it names', () => {
  expectOutcomes(
    [
      block('/metrics', { hosts: ['www.test'] }),
      block('/shop/debug/**'),
      open('/shop/**', { rewrite: '/store' }),
      open('/all/**', { rewrite: '/' }),
      open('/other/**', { rewrite: '/', upstream: 'other' }),
      open('/**'),
    ],
    [
      ['/METRICS', 'blocked'],
      ['/all/metrics', 'blocked'],
      ['/all/metrics', 'open', { host: 'inside.test' }],
      ['/other/metrics', 'open'],
      ['/shop/DEBUG', 'blocked'],
      ['/store/debug/a', 'blocked'],
      ['/store/a', 'open'],
    ],
  );
});

test('a block holds where an encoded slash moves the segments after a parameter', () => {
  const hidden = block('/repos/team/secret/files', { respond: { status: 404 } });
  expectOutcomes([hidden, open('/repos/{name}/files')], [['/repos/team%2Fsecret/files', 'blocked']]);
  expectOutcomes(
    [hidden, open('/repos/{name}/files', { rewrite: '/git' })],
    [
      ['/repos/team/files', 'open'],
      ['/repos/team%2Fsecret/files', 'blocked'],
    ],
  );
});

test('a block leaves alone what another path is rewritten to', () => {
  expectOutcomes([block('/.git/**'), open('/', { rewrite: '/app' }), open('/**')], [['/app/main.js', 'open']]);
});

test('a block around a rewritten route keeps its requests within its path', () => {
  for (const around of ['/**', '/u/**']) {
    expectOutcomes(
      [open('/u/{id}', { rewrite: '/users/{id}' }), block(around, { respond: { status: 404 } })],
      [
        ['/u/ada', 'open'],
        ['/u/ada%2Forders', 'blocked'],
      ],
    );
  }
});

test('a block for a path that no route would forward closes it on every upstream, unless it says 404 or 410', () => {
  for (const status of [400, 401, 403, 404, 410, 418, 451, 500, 503]) {
    expectOutcomes(
      [block('/admin/**', { respond: { status } }), open('/shop/**', { rewrite: '/' })],
      [['/shop/admin', status === 404 || status === 410 ? 'open' : 'blocked']],
    );
  }
});

/** Tables whose first route protects the request that follows them. */
const guardedTables = [
  [[needs('admin', '/admin/**'), open('/shop/**', { rewrite: '/' })], '/shop/admin/users'],
  [
    [needs('admin', '/admin/**'), open('/shop/**', { rewrite: '/' }), open('/**', { upstream: 'other' })],
    '/shop/admin/users',
  ],
  [[needs('admin', '/staff/**', { rewrite: '/admin' }), open('/**')], '/admin/users'],
  [[needs('admin', '/admin/**', { hosts: ['admin.test'] }), open('/**')], '/admin/users'],
  [[needs('admin', '/u/{id}', { rewrite: '/users/{id}/orders' }), open('/users/{id}')], '/users/ada%2Forders'],
];

test('a protected route keeps what it covers while it responds by itself, with or without its upstream', () => {
  for (const [[first, ...others], request] of guardedTables) {
    expectOutcomes([first, ...others], [[request, 'admin']]);
    for (const upstream of [undefined, 'app']) {
      for (const status of [200, 404, 503]) {
        const routes = [{ ...first, upstream, respond: { status } }, ...others];
        const isOnlyRule = status === 200 || (status === 404 && upstream === undefined);
        expectOutcomes(routes, [[request, isOnlyRule ? 'admin' : 'blocked']]);
      }
    }
  }
});

test('a protected route that is gone gives its rules to its successor, but not its 410', () => {
  const gone = { path: '/v1/orders/**', rewrite: '/orders', scopes: 'orders', respond: { status: 410 } };
  expectOutcomes(
    [gone, open('/v2/**', { rewrite: '/' })],
    [
      ['/v1/orders/7', 'blocked'],
      ['/v2/orders/7', 'orders'],
    ],
  );
});

test('a route that responds beside its upstream covers nothing new', () => {
  expectOutcomes(
    [
      open('/admin/login'),
      needs('admin', '/admin/**', { respond: { status: 503 } }),
      open('/shop/**', { rewrite: '/' }),
      open('/blog/**', { rewrite: '/', upstream: 'other' }),
    ],
    [
      ['/admin/users', 'blocked'],
      ['/admin/login', 'open'],
      ['/shop/admin/login', 'open'],
      ['/blog/admin/users', 'open'],
    ],
  );
});

test('a fixed response without an upstream opens nothing, and closes no other host if it is public', () => {
  const shop = open('/shop/**', { rewrite: '/' });
  const page = { path: '/admin/help', scopes: 'user', respond: {} };
  expectOutcomes([page, needs('admin', '/admin/**'), shop], [['/shop/admin/help', 'admin user']]);
  const paused = block('/api/**', { hosts: ['api.test'], respond: { status: 503 } });
  expectOutcomes([paused, open('/**')], [['/api/a', 'open']]);
});

test('a block keeps what it covers while the route that leads there is in maintenance', () => {
  const hidden = block('/site/metrics', { respond: { status: 404 } });
  for (const upstream of [undefined, 'app']) {
    const site = open('/site/**', { rewrite: '/store', upstream, respond: { status: 503 } });
    expectOutcomes([hidden, site, open('/all/**', { rewrite: '/' })], [['/all/store/metrics', 'blocked']]);
  }
});

test('an extra route without an upstream guards a built-in API only if its rewrite leads there', () => {
  const outcomeBeside = (route) => {
    const extraRoutes = [{ name: 'paused', scopes: 'rooms', respond: { status: 503 }, ...route }];
    const { gateway } = loadConfig({ text: JSON.stringify({ gateway: { extraRoutes } }), environment: {} });
    return outcomeOf(new RouteTable(gateway, { development: false }), '/mobile/v1/topics/secret/messages');
  };
  assert.equal(outcomeBeside({ path: '/secret/**', rewrite: '/mobile/v1/topics/secret' }), 'blocked');
  assert.equal(outcomeBeside({ path: '/{tenant}/v1/topics/secret/**' }), 'messages:read');
});

test('a final block closes no route, but what an encoded slash reaches beside them', () => {
  expectOutcomes(
    [
      open('/users/{id}'),
      open('/shop/**', { rewrite: '/store' }),
      open('/all/**', { rewrite: '/', upstream: 'other' }),
      block('/**'),
    ],
    [
      ['/users/ada', 'open'],
      ['/shop/a', 'open'],
      ['/all/a', 'open'],
      ['/users/ada%2Forders', 'blocked'],
    ],
  );
});

test('a raw path needs what anything below its plain beginning needs', () => {
  expectOutcomes(
    [needs('admin', '/git/team/admin'), open('/raw/**', { rewrite: '/git', rawPaths: true })],
    [
      ['/raw/team/a', 'open'],
      ['/raw/other/a;b', 'open'],
      ['/raw/team/admin;b', 'admin'],
      ['/raw/%2574eam/admin', 'admin'],
      ['/raw//team/admin', 'admin'],
    ],
  );
});

test('a raw path that ends in parameters needs what it needs with and without them', () => {
  expectOutcomes(
    [
      block('/manager/**'),
      open('/admin/login'),
      needs('admin', '/admin/**'),
      needs('keys', '/app/keys'),
      open('/shop/**', { rewrite: '/', rawPaths: true }),
      open('/**', { transparent: true }),
    ],
    [
      ...['/login.jsp', '/', '/app', '/app/', '/caf%C3%A9'].map((path) => [`${path};jsessionid=0A1B.node-1`, 'open']),
      ...['/manager;a=b', '/MANAGER.;a', '/manager%3F;a', '/a;b%2Fmanager', '/;/manager'].map((path) => [
        path,
        'blocked',
      ]),
      ['/app/keys;jsessionid=1', 'keys'],
      ['/app/keys/;a;b', 'keys'],
      ['/shop/app%2Fkeys;a', 'keys'],
      ['/app/;%2Fkeys', 'keys'],
      ['/shop/admin/login;a', 'admin'],
    ],
  );
});

test('WebDAV needs the rules of source and destination, and of everything below them', () => {
  const routes = [
    needs('admin', '/docs/private/**'),
    needs({ read: 'reader', write: 'writer' }, '/drop/**', { methods: dav }),
    needs('reader', '/reports/**', { methods: ['GET'] }),
    open('/**', { methods: dav }),
  ];
  expectOutcomes(routes, [
    ['COPY /a', 'open', { destination: 'https://www.test/b c' }],
    ['COPY /docs/private/a', 'admin', { destination: '/b' }],
    ['COPY /docs/', 'admin', { destination: '/b/' }],
    ['COPY /reports/a', 'reader', { destination: '/b' }],
    ['COPY /drop/a', 'reader writer', { destination: '/b' }],
    ['MOVE /a', 'admin', { destination: 'http://any.test/DOCS/%70rivate/a' }],
    ['MOVE /a/', 'admin', { destination: '/docs' }],
    ['DELETE /docs/', 'admin'],
    ['DELETE /docs/a', 'open'],
    ['PROPFIND /', 'open', { depth: '1' }],
    ['PROPFIND /docs', 'admin'],
    ['PROPFIND /docs', 'admin', { depth: '1', connection: 'Depth' }],
    ['/a', 'open', { destination: 'Berlin' }],
    ...['b', '//www.test/b', '/a/../b', '/a%2Fb', '/a?/../b', '/a;b', 'ftp://www.test/b'].map((destination) => [
      'COPY /a',
      'admin writer',
      { destination },
    ]),
    ['COPY /a', 'BAD_REQUEST', { destination: 'http://a@www.test/b' }],
  ]);
});

test('each method reaches below its path, unless it is known to touch only its target', () => {
  const shallow = 'GET HEAD POST PUT PATCH OPTIONS PROPPATCH MKCOL MKCALENDAR UNLOCK QUERY PURGE'.split(' ');
  expectOutcomes(
    [needs('admin', '/calendar/secret.ics'), open('/**', { methods: allMethods })],
    allMethods.map((method) => [`${method} /calendar/`, shallow.includes(method) ? 'open' : 'admin']),
  );
});

test('REPORT and SEARCH need what GET needs below their path, at any Depth', () => {
  const methods = ['REPORT', 'SEARCH'];
  expectOutcomes(
    [needs('admin', '/calendar/secret.ics', { methods: ['GET'] }), open('/**', { methods })],
    methods.flatMap((method) => [
      ...['0', '1', 'infinity'].map((depth) => [`${method} /calendar/`, 'admin', { depth }]),
      [`${method} /other/`, 'open', { destination: 'http://a@b/' }],
    ]),
  );
});

test('COPY replaces its destination, so it needs what DELETE needs there', () => {
  expectOutcomes(
    [needs('erase', '/**', { methods: ['DELETE'] }), open('/**', { methods: ['GET', 'COPY'] })],
    [['COPY /empty/', 'erase', { destination: '/docs/' }]],
  );
});

test('where nothing is protected, a destination can have any form', () => {
  expectOutcomes([open('/**', { methods: dav })], [['COPY /db/old', 'open', { destination: 'new?rev=1-a' }]]);
});

test('a route for WebDAV that opens a name does not open a protected directory with that name', () => {
  expectOutcomes(
    [open('/pub/**', { methods: dav }), open('/{file}', { methods: dav }), needs('admin', '/**')],
    [
      ['/secret', 'open'],
      ['COPY /pub/a', 'open', { destination: '/pub/b' }],
      ['COPY /secret', 'admin', { destination: '/pub/b' }],
      ['DELETE /secret', 'admin'],
    ],
  );
});

test('DELETE reaches below its path only where WebDAV is served', () => {
  const orders = needs('orders', '/users/{id}/orders');
  expectOutcomes([open('/dav/**', { methods: dav }), orders, open('/**')], [['DELETE /users/1', 'open']]);
  expectOutcomes([orders, open('/users/**'), open('/**', { methods: dav })], [['DELETE /users/1', 'orders']]);
  expectOutcomes([open('/items/{id}'), needs('files', '/**', { methods: dav })], [['DELETE /items/1', 'open']]);
});

test('DELETE reaches nothing below its path on a server without WebDAV', () => {
  expectOutcomes([open('/users/{id}'), needs('orders', '/users/{id}/orders')], [['DELETE /users/ada', 'open']]);
});

test('a destination must be a path that a route accepts writes for, with or without the prefix', () => {
  expectOutcomes(
    [open('/inbox/**', { methods: dav }), open('/docs/**', { methods: ['GET'] }), open('/uploads/**')],
    [
      ['MOVE /inbox/a', 'open', { destination: '/uploads/a' }],
      ['MOVE /inbox/a', 'BAD_REQUEST', { destination: '/docs/a' }],
      ['MOVE /inbox/a', 'BAD_REQUEST', { destination: '/secret' }],
      ['MOVE /inbox/a', 'BAD_REQUEST', { destination: '/inbox/../secret' }],
    ],
  );
  expectOutcomes(
    [needs('admin', '/private/**'), open('/dav/**', { rewrite: '/', methods: dav })],
    [
      ['MOVE /dav/a', 'open', { destination: '/dav/b' }],
      ['MOVE /dav/a', 'admin', { destination: '/D%41V/private/b' }],
      ['MOVE /dav/a', 'admin', { destination: '/private/b' }],
    ],
  );
});

test('a verdict has the strictest rules of its route and its guards', () => {
  const table = tableOf(
    needs('admin', '/admin/**', {
      maxBodyBytes: 10,
      maxInFlight: 1,
      apiKeyHeader: 'apikey',
      requestHeaders: { set: { 'x-tenant': 'a' } },
      responseHeaders: { remove: ['x-debug'] },
    }),
    open('/**', { cache: true, cors: 'upstream' }),
  );
  const rulesFor = (url) => {
    const verdict = table.find({ url, method: 'GET', headers: { host: 'www.test' } });
    return [
      verdict.route.name,
      verdict.maxBodyBytes(100),
      verdict.maxInFlight.name,
      verdict.apiKeyHeader,
      verdict.cache,
      verdict.leavesCorsToUpstream,
      verdict.requestHeaders.dropped.has('x-tenant'),
      verdict.responseHeaders.dropped.has('x-debug'),
    ];
  };
  assert.deepEqual(rulesFor('/a'), ['r1', 100, 'r1', undefined, true, true, false, false]);
  assert.deepEqual(rulesFor('/ADMIN'), ['r1', 10, 'r0', 'apikey', false, false, true, true]);
});

test('the name of a topic is no path, also below another prefix', () => {
  const extraRoutes = [
    { name: 'rooms', path: '/rooms/{topic}/**', rewrite: '/mobile/v1/topics', upstream: 'mobile', scopes: 'rooms' },
  ];
  const { gateway } = loadConfig({ text: JSON.stringify({ gateway: { extraRoutes } }), environment: {} });
  const table = new RouteTable(gateway, { development: false });
  assert.equal(outcomeOf(table, '/rooms/a%2Fpresence/messages'), 'rooms');
  assert.equal(outcomeOf(table, '/mobile/v1/topics/..%2F..%2F..%2Fa/messages'), 'messages:read');
});

test('an own service with the name of a BFF may read a parameter as a path', () => {
  const routes = [
    { name: 'orders', path: '/web/users/{id}/orders', upstream: 'web', scopes: 'orders' },
    { name: 'user', path: '/web/users/{id}', upstream: 'web', scopes: 'public' },
  ];
  const { gateway } = loadConfig({ text: JSON.stringify({ gateway: { routes } }), environment: {} });
  assert.equal(outcomeOf(new RouteTable(gateway, { development: false }), '/web/users/a%2Forders'), 'orders');
});

test('a block among the extra routes closes no built-in API', () => {
  const extraRoutes = [{ name: 'none', ...block('/{tenant}/graphql') }];
  const { gateway } = loadConfig({ text: JSON.stringify({ gateway: { extraRoutes } }), environment: {} });
  const table = new RouteTable(gateway, { development: false });
  assert.equal(table.find({ url: '/web/graphql', method: 'POST', headers: {} }).route.name, 'web');
  assert.equal(outcomeOf(table, 'POST /shop/graphql'), 'blocked');
});

test('a server may remove the prefix of a rewrite once more, whichever route has sent the path', () => {
  expectOutcomes(
    [
      needs('admin', '/api/v1/admin/**', { rewrite: '/admin' }),
      open('/api/v1/**', { rewrite: '/', transparent: true }),
      open('/shop/**', { rewrite: '/' }),
      open('/other/**', { rewrite: '/', upstream: 'other' }),
    ],
    [
      ['/api/v1/api/v1/admin/users', 'admin'],
      ['/api/v1/API/v1%2Fadmin', 'admin'],
      ['/api/v1/api/v1;a/admin', 'admin'],
      ['DELETE /api/v1/api/v1', 'admin'],
      ['/shop/api/v1/admin', 'admin'],
      ['/api/v1/api/v1/users', 'open'],
      ['/api/v1/api/admin', 'open'],
      ['/shop/other/admin', 'open'],
    ],
  );
});

test('a route that leads to a path with the name of the prefix shows that the server has such paths', () => {
  expectOutcomes(
    [open('/orders/orders/**', { rewrite: '/orders' }), needs('admin', '/orders/**', { rewrite: '/' })],
    [['/orders/orders/7', 'open']],
  );
});

test('MERGE needs what PUT and PATCH need', () => {
  for (const method of ['PUT', 'PATCH']) {
    const routes = [needs('admin', '/a/b', { methods: [method] }), open('/**', { transparent: true })];
    expectOutcomes(routes, [
      ['MERGE /a', 'admin'],
      ['MERGE /c', 'open'],
    ]);
  }
});

test('a path with too many readings is refused, because callers without credentials could cause that work', () => {
  const table = tableOf(open('/users/{id}'), open('/**'));
  const name = ['https:', '', 'example.org', 'a', '..', 'b?c#d '].join('/');
  const tangle = 'a/b/c/d/e/f/g/h/i/j///.. //.. /a// . / //.. /../ //. ? \u2028.. #/../.. \u2028a/ /..\u2028?/. //.. #';
  const outcomes = [name, tangle].map((id) => outcomeOf(table, `/users/${encodeURIComponent(id)}`));
  assert.deepEqual(outcomes, ['open', 'BAD_REQUEST']);
});

test('a route for one host that drops Host opens nothing for a route that names another site to the upstream', () => {
  const www = { hosts: ['www.test'] };
  const guards = [
    [needs('admin', '/admin/**', { ...www, transparent: true }), 'admin'],
    [needs('admin', '/admin/**', www), 'admin'],
    [block('/admin/**', www), 'blocked'],
  ];
  const demo = open('/admin/reports/**', { hosts: ['demo.test'] });
  const shop = open('/shop/**', { ...www, transparent: true, rewrite: '/' });
  for (const [guard, outcome] of guards) {
    expectOutcomes(
      [demo, guard, shop],
      [
        ['/admin/reports/1', 'open', { host: 'demo.test' }],
        ['/admin/reports/1', outcome],
        ['/shop/admin/reports/1', outcome],
      ],
    );
  }
});

test('PROPFIND is judged by the Depth that the upstream gets', () => {
  // A header that a guard sets or removes is dropped on the way through another route.
  const cases = [
    [{}, 'open', 'open'],
    [{ remove: ['Depth'] }, 'admin', 'admin'],
    [{ set: { Depth: 'infinity' } }, 'admin', 'admin'],
    [{ set: { Depth: '1' } }, 'open', 'admin'],
  ];
  for (const [requestHeaders, direct, throughOther] of cases) {
    expectOutcomes(
      [
        needs('admin', '/docs/private/**'),
        open('/docs/**', { methods: dav, requestHeaders }),
        open('/files/**', { methods: dav, rewrite: '/' }),
      ],
      [
        ['PROPFIND /docs/', direct, { depth: '1' }],
        ['PROPFIND /files/docs/', throughOther, { depth: '1' }],
      ],
    );
  }
});
