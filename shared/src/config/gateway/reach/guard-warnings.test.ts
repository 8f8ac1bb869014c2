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

test('a block for some hosts causes a warning only on a route for one of them', () => {
  const block = { name: 'no-admin', path: '/admin/**', scopes: 'public', respond: { status: 404 } };
  for (const [blocked, served, expected] of [
    ['www.test', 'admin.test', /^$/],
    ['*.shop.test', 'shop.test', /^$/],
    ['*.test', 'admin.test', /no-admin guards/],
    ['admin.test', '*.test', /no-admin guards/],
  ]) {
    assert.match(
      warningsOf(route('all', '/**', 'public', { hosts: [served], methods: ['GET'] }), { ...block, hosts: [blocked] }),
      expected,
    );
  }
});

test('a route above a transparent one causes no warning about the methods that it does not name', () => {
  const block = { name: 'manager', path: '/manager/**', scopes: 'public', respond: { status: 403 } };
  for (const guard of [block, route('admin', '/admin/**', 'admin')]) {
    assert.equal(warningsOf(guard, route('app', '/**', 'public', { transparent: true })), '');
  }
  assert.equal(warningsOf(block, route('dav', '/**', 'public', { methods: ['GET', 'COPY'] })), '');
});

test('a guard that needs only a credential causes no warning on a route that needs one too', () => {
  const repo = route('repo', '/{user}/{repo}', 'authenticated');
  assert.equal(warningsOf(route('files', '/files/**', 'files'), repo), '');
  assert.match(warningsOf(route('files', '/files/**'), repo), /repo guards/);
});

test('a site that keeps Host causes no warning on a route with the same path for the other hosts', () => {
  const admin = route('admin', '/**', 'admin', { hosts: ['admin.test'], keepHeaders: ['host'] });
  assert.equal(warningsOf(admin, route('all', '/**')), '');
});
