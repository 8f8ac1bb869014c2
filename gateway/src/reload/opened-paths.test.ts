import assert from 'node:assert/strict';
import { test } from 'node:test';
import { loadConfig } from '@grapevine/shared/config/load.ts';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { createLogger } from '@grapevine/shared/process/logging.ts';
import { logOpenedPaths } from './opened-paths.ts';

const route = (name, path, scopes = 'public', more = {}) => ({ name, path, upstream: 'app', scopes, ...more });
const block = (name, path, status = 403) => ({ name, path, scopes: 'public', respond: { status } });
const admin = route('admin', '/admin/**', 'admin');
const all = route('all', '/**');

function configOf(routes, upstreams = { app: ['http://app.test'], front: ['http://front.test'] }) {
  return loadConfig({ text: JSON.stringify({ gateway: { standalone: true, upstreams, routes } }), environment: {} });
}

const linesAfter = (before, next, clock) => linesBetween(configOf(before), configOf(next), clock);

async function linesBetween(before, next, clock = new ManualClock()) {
  const lines = [];
  const destination = { write: (line) => void lines.push(JSON.parse(line)) };
  const logger = createLogger({ name: 'gateway', level: 'info', destination });
  await logOpenedPaths(before, next, logger, clock);
  return lines;
}

const openedBy = async (before, next) =>
  (await linesAfter(before, next)).map(({ route, upstreamPath, guard }) => `${route} ${upstreamPath} without ${guard}`);

test('a catch-all that takes over the path of a block opens it on the other upstream', async () => {
  const routes = [block('metrics', '/metrics'), route('api', '/api/**', 'public', { rewrite: '/' })];
  const frontend = route('frontend', '/**', 'public', { upstream: 'front' });
  assert.deepEqual(await openedBy(routes, [...routes, frontend]), ['api /metrics without metrics']);
});

test('a new upstream opens a path if it brings an optional catch-all into use', async () => {
  const frontend = route('frontend', '/**', 'public', { upstream: 'front', optional: true });
  const routes = [block('metrics', '/metrics'), route('api', '/api/**', 'public', { rewrite: '/' }), frontend];
  const lines = await linesBetween(configOf(routes, { app: ['http://app.test'] }), configOf(routes));
  assert.deepEqual(
    lines.map(({ upstreamPath }) => upstreamPath),
    ['/metrics'],
  );
});

test('routes that become transparent open a path on the other hosts', async () => {
  const routes = [{ ...admin, hosts: ['admin.test'] }, all];
  const transparent = routes.map((one) => ({ ...one, transparent: true }));
  const [{ route, upstreamPath, hosts, guard }, ...others] = await linesAfter(routes, transparent);
  assert.deepEqual([route, upstreamPath, hosts, guard, others], ['all', '/admin/**', ['*'], 'admin', []]);
});

test('a reload names what a removed, a laxer, a new or a moved route has opened', async () => {
  const [login, posts] = [route('login', '/admin/login'), { ...admin, methods: ['POST'] }];
  const [user, orders] = [route('user', '/users/{id}'), route('orders', '/users/{id}/orders', 'orders')];
  const rest = [route('top', '/admin', 'admin'), route('page', '/admin/{page}', 'admin')];
  const [debug, shop] = [block('debug', '/shop/debug'), route('shop', '/shop/**', 'public', { rewrite: '/' })];
  const opensAdmin = 'admin /admin/** without admin';
  const ruledBy = (rules) => [route('admin', '/admin/**', 'public', rules)];
  for (const [before, next, expected] of [
    [[admin, all], [all], 'all /admin/** without admin'],
    [[admin, all], [...rest, all], 'all /admin/** without admin'],
    [[user, orders], [user], 'user /users/{name}/orders without orders'],
    [[admin], ruledBy({}), opensAdmin],
    [[admin], ruledBy({ scopes: 'authenticated' }), opensAdmin],
    [ruledBy({ scopes: 'authenticated' }), ruledBy({}), opensAdmin],
    [ruledBy({ forwardAuth: { upstream: 'front' } }), ruledBy({}), opensAdmin],
    [ruledBy({ ipAccess: { allow: ['10.0.0.1'] } }), ruledBy({ ipAccess: { deny: ['10.0.0.2'] } }), opensAdmin],
    [ruledBy({ ipAccess: { deny: ['10.0.0.1'] } }), ruledBy({ ipAccess: { deny: ['10.0.0.2'] } }), opensAdmin],
    [[admin], [login, admin], 'login /admin/login without admin'],
    [[posts, login], [login, posts], 'login /admin/login without admin'],
    [[admin], [admin, route('staff', '/staff/**', 'public', { rewrite: '/admin' })], 'staff /admin/** without admin'],
    [[debug, shop], [{ ...debug, upstream: 'app' }, shop], 'shop /debug without debug'],
  ]) {
    assert.deepEqual(await openedBy(before, next), [expected], JSON.stringify(next));
  }
});

test('an edit that opens nothing logs nothing', async () => {
  const shop = route('shop', '/shop/**', 'public', { rewrite: '/' });
  const [assets, closed] = [route('assets', '/assets/**'), route('closed', '/**', 'user')];
  const office = (...allow) => [route('office', '/**', 'public', { ipAccess: { allow } })];
  for (const [before, next] of [
    [[admin], [admin, all]],
    [[admin], [admin, shop]],
    [
      [admin, shop],
      [shop, { ...admin, name: 'staff' }],
    ],
    [
      [admin, shop],
      [{ ...admin, respond: { status: 503 } }, shop],
    ],
    [
      [admin, shop],
      [{ ...admin, respond: { status: 503 }, upstream: undefined }, shop],
    ],
    [[admin, all], [admin, all].map((one) => ({ ...one, transparent: true }))],
    [[all], [admin, all]],
    [
      [assets, closed],
      [assets, route('static', '/static/**', 'public', { rewrite: '/assets' }), closed],
    ],
    [office('10.0.0.1', '10.0.0.2'), office('10.0.0.1')],
  ]) {
    assert.deepEqual(await openedBy(before, next), [], JSON.stringify(next));
  }
});

const many = (make) => Array.from({ length: 24 }, (_, index) => make(index));
const prefixes = many((index) => route(`prefix-${index}`, `/prefix-${index}/**`, 'public', { rewrite: '/' }));
const guards = many((index) => route(`guard-${index}`, `/private-${index}`, 'admin', { methods: ['POST'] }));

test('a slow comparison gives requests their turns, ends, and says so', async () => {
  let nowMs = 0;
  const slowClock = { monotonicMs: () => (nowMs += 5) };
  const comparing = linesAfter([...guards, ...prefixes], [...guards, ...prefixes, all], slowClock);
  assert.ok(nowMs < 100, `the first turn took ${nowMs} ms`);
  assert.match((await comparing).at(-1).msg, /overlap too much/);
  assert.ok(nowMs < 10_000, `it took ${nowMs} ms`);
});

test('a reload that opens very many paths lists 500, and counts the others', async () => {
  const lines = await linesAfter([...guards, ...prefixes], prefixes);
  assert.deepEqual([lines.length, lines.at(-1).unlisted], [501, 24 * 24 - 500]);
});

test('a reload names each header about the caller that clients can now send', async () => {
  const profile = route('profile', '/profile', 'authenticated', {
    claimHeaders: { 'X-User': 'sub', 'x-team': 'team' },
  });
  const teams = route('teams', '/teams', 'authenticated', { claimHeaders: { 'x-team': 'team' } });
  const maintenance = block('profile', '/profile', 503);
  const freedBy = async (next) =>
    (await linesAfter([profile, teams, all], next))
      .filter(({ header }) => header)
      .map(({ header, routes }) => [header, routes]);
  assert.deepEqual(await freedBy([maintenance, teams, all]), [['x-user', ['teams', 'all']]]);
  const requestHeaders = { remove: ['x-user'] };
  assert.deepEqual(await freedBy([maintenance, { ...teams, requestHeaders }, { ...all, requestHeaders }]), []);
  assert.deepEqual(await freedBy([profile, all]), []);
});

test('a reload does not name a header that the gateway never forwards from clients', async () => {
  const forwardAuth = {
    upstream: 'front',
    copyHeaders: ['authorization', 'x-forwarded-user', 'x-api-key', 'remote-user'],
  };
  const lines = await linesAfter([route('profile', '/profile', 'public', { forwardAuth }), all], [all]);
  assert.deepEqual(
    lines.flatMap(({ header }) => header ?? []),
    ['remote-user'],
  );
});
