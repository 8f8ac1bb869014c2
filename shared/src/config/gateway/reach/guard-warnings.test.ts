import assert from 'node:assert/strict';
import { test } from 'node:test';
import { loadConfig } from '../../load.ts';
import { guardWarnings } from './guard-warnings.ts';

const route = (name, path, scopes = 'public', more = {}) => ({ name, path, upstream: 'app', scopes, ...more });

function warningsOf(...routes) {
  const gateway = { standalone: true, upstreams: { app: ['http://app.test'] }, routes };
  return guardWarnings(loadConfig({ text: JSON.stringify({ gateway }), environment: {} }).gateway).join('\n');
}

test('a warning names the route, its guard, and the requests as clients write them', () => {
  const admin = route('admin', '/admin/**', 'admin');
  const cases = [
    [
      [admin, route('shop', '/shop/**', 'public', { rewrite: '/' })],
      /route shop .*: admin guards \/shop\/admin\/\*\*\./,
    ],
    [[admin, route('dav', '/**', 'public', { methods: ['GET', 'COPY'] })], /route dav .*: admin guards COPY \/admin/],
    [[route('files', '/files/**'), route('repo', '/{user}/{repo}', 'user')], /repo guards \/files\/\{name\}\./],
    [[{ ...admin, hosts: ['admin.test'] }, route('all', '/**')], /route all .*: admin guards \/admin\/\*\*\./],
  ];
  for (const [routes, expected] of cases) assert.match(warningsOf(...routes), expected);
});

test('a warning names a route in maintenance once', () => {
  for (const upstream of [undefined, 'app']) {
    const admin = route('admin', '/admin/**', 'admin', { upstream, respond: { status: 503 } });
    const shop = route('shop', '/shop/**', 'public', { rewrite: '/' });
    assert.match(warningsOf(admin, shop), /too: admin guards \/shop\/admin\/\*\*\. /);
  }
});

test('routes that get their own requests, and those that add no rule, cause no warning', () => {
  const keep = { keepHeaders: ['host'] };
  const cases = [
    [route('login', '/admin/login'), route('admin', '/admin/**', 'admin'), route('all', '/**')],
    [{ name: 'metrics', path: '/metrics', scopes: 'public', respond: { status: 403 } }, route('all', '/**')],
    [route('admin', '/admin/**', 'admin', { hosts: ['admin.test'], ...keep }), route('all', '/**', 'public', keep)],
    [route('docs', '/docs/**'), route('shop', '/shop/**', 'public', { rewrite: '/' })],
    [route('files', '/files/**', 'user'), route('repo', '/{user}/{repo}', 'user')],
  ];
  for (const routes of cases) assert.equal(warningsOf(...routes), '');
  assert.deepEqual(guardWarnings(loadConfig({ environment: {} }).gateway), []);
});

test('a guard with the same forward auth is stricter if it has other hosts', () => {
  const asking = { forwardAuth: { upstream: 'app' } };
  const admin = route('admin', '/admin/**', 'public', { hosts: ['admin.test'], ...asking });
  assert.match(warningsOf(admin, route('all', '/**', 'public', asking)), /route all .*: admin guards/);
});

test('a warning says where transparent makes DELETE reach below its path, until the route names its methods', () => {
  const transparent = { transparent: true };
  const path = '/projects/{id}/export';
  const block = { name: 'export', path, scopes: 'public', respond: { status: 404 } };
  const scoped = route('export', path, 'admin', transparent);
  for (const [guard, opened] of [
    [block, '/**'],
    [scoped, '/projects/**'],
    [scoped, '/projects/{id}'],
  ]) {
    const app = route('app', opened, 'public', transparent);
    assert.match(warningsOf(guard, app), /route app is transparent.* DELETE .*: export\. .* methods/);
    assert.doesNotMatch(warningsOf(guard, { ...app, methods: ['GET', 'DELETE'] }), /route app/);
  }
  const admin = route('admin', '/admin/**', 'admin', transparent);
  assert.equal(warningsOf(admin, route('app', '/**', 'public', transparent)), '');
});

test('the route that a warning suggests ends it', () => {
  const shop = route('shop', '/shop/**', 'public', { rewrite: '/' });
  const stated = route('shop-admin', '/shop/admin/**', 'admin', { rewrite: '/admin' });
  assert.equal(warningsOf(route('admin', '/admin/**', 'admin'), stated, shop), '');
});
