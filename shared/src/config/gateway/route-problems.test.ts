import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkConfig, loadConfig } from '../load.ts';
import { allRoutes, replacesBuiltInRoutes } from './all-routes.ts';

const route = (name, path, more = {}) => ({ name, path, upstream: 'web', scopes: 'public', ...more });
const sources = (gateway) => ({ text: JSON.stringify({ gateway }), environment: {} });
const problemsOf = (...extraRoutes) =>
  checkConfig(sources({ extraRoutes }))
    .problems.map(({ message }) => message)
    .join('\n');

test('an extra route that conflicts with another one, or with itself, is rejected with the reason', () => {
  const claimHeaders = { 'x-user': 'sub' };
  const cases = [
    [[route('web', '/a')], /extraRoutes\.0\.name: a built-in route is called web/],
    [[route('a', '/a'), route('a', '/b')], /extraRoutes\.1\.name: two routes are called a/],
    [[route('a', '/a', { upstream: 'shop' })], /extraRoutes\.0\.upstream: there is no upstream shop/],
    [[route('a', '/web/shop/**')], /the route web \(\/web\/\*\*\) comes first .* choose another path/],
    [[route('all', '/**'), route('a', '/a')], /extraRoutes\.1\.path: the route all .* move a above it/],
    [[route('one', '/a/{id}'), route('new', '/a/new')], /move new above it/],
    [[route('a', '/a', { scopes: 'messages:raed' })], /extraRoutes\.0\.scopes: .*or a scope of your own/],
    [[route('a', '/a', { claimHeaders })], /a public route reads no token/],
    [[route('a', '/a', { scopes: 'a', claimHeaders: { 'x-forwarded-for': 'sub' } })], /cannot be rewritten/],
    [[route('a', '/a', { scopes: 'a', claimHeaders, cache: true })], /cache: expected false/],
    [[route('a', '/a', { keepHeaders: ['authorization'], cache: true })], /cache: expected false/],
    [[route('a', '/a', { keepHeaders: ['host'], engine: 'http2' })], /only the engine proxy can keep host/],
  ];
  for (const [routes, expected] of cases) assert.match(problemsOf(...routes), expected);
});

test('routes may overlap if each gets some requests', () => {
  const cases = [
    [route('home', '/'), route('all', '/**')],
    [route('one', '/a/{id}'), route('below', '/a/**')],
    [route('reads', '/a', { methods: ['GET'] }), route('writes', '/a')],
    [route('host', '/**', { hosts: ['a.example'] }), route('other', '/**', { hosts: ['b.example'] })],
    [route('beta', '/a', { headers: { 'x-beta': 'present' } }), route('a', '/a')],
  ];
  for (const routes of cases) assert.equal(problemsOf(...routes), '');
});

test('routes replaces the built-in routes, and extraRoutes does not', () => {
  const extraRoutes = [route('b', '/b')];
  assert.equal(replacesBuiltInRoutes(loadConfig(sources({ extraRoutes })).gateway), false);
  const { gateway } = loadConfig(sources({ routes: [route('a', '/a')], extraRoutes }));
  assert.equal(replacesBuiltInRoutes(gateway), true);
  assert.deepEqual(
    allRoutes(gateway).map(({ name }) => name),
    ['a', 'b'],
  );
});

test('a route is hidden by one with wider hosts, methods or conditions, and does not hide that one', () => {
  const beta = { 'x-beta': { equals: '1' } };
  const cases = [
    [{ hosts: ['*.shop.example'] }, { hosts: ['admin.shop.example'] }],
    [{ hosts: ['*.shop.example'] }, { hosts: ['*.eu.shop.example'] }],
    [{ methods: ['GET'] }, { methods: ['HEAD'] }],
    [{ headers: beta }, { headers: { ...beta, 'x-team': 'present' } }],
  ];
  for (const [wider, narrower] of cases) {
    const routes = [route('wide', '/a', wider), route('narrow', '/a', narrower)];
    assert.match(problemsOf(...routes), /move narrow above it/, JSON.stringify(narrower));
    assert.equal(problemsOf(...routes.toReversed()), '');
  }
});

test('a route that is left out, or that serves other hosts, is in the way of no route or part', () => {
  const extraRoutes = [route('health', '/grpc.health.v1.Health/**', { methods: ['POST'] })];
  assert.match(problemsOf(...extraRoutes), /the route service-health .* comes first/);
  assert.deepEqual(checkConfig(sources({ upstreams: {}, extraRoutes })).problems, []);
  const moved = route('moved', '/a', { upstream: undefined, redirect: '/', hosts: ['old.example'] });
  const page = (hosts) => route('page', '/page', { upstream: undefined, compose: { a: { path: '/a' } }, hosts });
  assert.equal(problemsOf(moved, route('a', '/a'), page(['new.example'])), '');
  assert.match(problemsOf(moved, route('a', '/a'), page(['old.example'])), /the route moved has no upstream/);
});
