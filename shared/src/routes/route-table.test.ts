import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type GatewayRouteConfig, routeList } from '../config/gateway/route-schema.ts';
import { loadConfig } from '../config/load.ts';
import { GrapevineError } from '../errors/grapevine-error.ts';
import { RouteTable } from './route-table.ts';

const { upstreams } = loadConfig({ environment: {} }).gateway;

/**
 * Returns the names of the routes found with these configurations, or the error code. Each request is made twice,
 * because its path is cached.
 */
function finder(...settings: object[]): (url: string, method?: string, headers?: object) => string {
  const input = settings.map((one) => ({ upstream: 'web', scopes: 'public', ...one }));
  const table = new RouteTable(
    { routes: routeList.parse(input) as GatewayRouteConfig[], extraRoutes: [], upstreams, cells: {} },
    { development: false },
  );
  const find = (url: string, method: string, headers: object): string => {
    try {
      const match = table.find({ url, method, headers: { host: 'a', ...headers } });
      return 'route' in match ? match.route.name : `not ${match.otherMethods.map(({ name }) => name).join(' ')}`;
    } catch (error) {
      if (error instanceof GrapevineError) return error.code;
      throw error;
    }
  };
  return (url, method = 'GET', headers = {}) => {
    const first = find(url, method, headers);
    assert.equal(find(url, method, headers), first, 'what is remembered changes nothing');
    return first;
  };
}

test('host, headers and method select between routes with the same path, for each request', () => {
  const find = finder(
    { name: 'beta', path: '/a/**', headers: { 'x-beta': 'present' } },
    { name: 'other-host', path: '/a/**', hosts: ['b'] },
    { name: 'read', path: '/a/**', methods: ['GET'] },
    { name: 'write', path: '/a/**', methods: ['POST'] },
  );
  assert.equal(find('/a/x'), 'read');
  assert.equal(find('/a/x', 'GET', { 'x-beta': '1' }), 'beta');
  assert.equal(find('/a/x', 'GET', { host: 'b' }), 'other-host');
  assert.equal(find('/a/x', 'POST'), 'write');
  assert.equal(find('/a/x', 'PUT'), 'not read write');
  assert.equal(find('/b'), 'not ');
});

test('a query is checked even if its path is cached', () => {
  const find = finder({ name: 'all', path: '/**' });
  assert.equal(find('/a?b=1'), 'all');
  assert.equal(find('/a?b=2'), 'all');
  for (const query of ['#', 'é', ' ', '\t']) assert.equal(find(`/a?${query}`), 'BAD_REQUEST', query);
});

test('an encoded slash is accepted only by routes with a parameter in its place', () => {
  const find = finder(
    { name: 'names', path: '/a/{x}/b', methods: ['GET'] },
    { name: 'all', path: '/**', methods: ['GET', 'POST'] },
  );
  assert.equal(find('/a/x%2Fy/b'), 'names');
  assert.equal(find('/a/x%2Fy/b', 'POST'), 'BAD_REQUEST');
  assert.equal(find('/a/x%2Fy/b', 'PUT'), 'not names all');
  assert.equal(find('/a%2Fx'), 'BAD_REQUEST');
});

test('without the upstream of optional routes, they are left out', () => {
  const call = { url: '/grapevine.v1.Messages/Publish', method: 'POST', headers: { host: 'a' } };
  const routeOf = (environment) => {
    const match = new RouteTable(loadConfig({ environment }).gateway, { development: false }).find(call);
    return match.route?.name;
  };
  assert.equal(routeOf({}), 'service-publish');
  const ofEarlierRelease = {
    GRAPEVINE_GATEWAY__UPSTREAMS: '{web: ["http://127.0.0.1:1"], mobile: ["http://127.0.0.1:2"]}',
  };
  assert.equal(routeOf(ofEarlierRelease), undefined);
});

test('long polls have routes of their own, which charts and alerts leave out', () => {
  const table = new RouteTable(loadConfig({ environment: {} }).gateway, { development: false });
  const routeOf = (method: string, url: string): string | undefined => {
    const match = table.find({ url, method, headers: { host: 'a' } });
    return 'route' in match ? match.route.name : undefined;
  };
  assert.equal(routeOf('GET', '/mobile/v1/sync?topics=a'), 'mobile-sync');
  assert.equal(routeOf('GET', '/mobile/v1/topics/~/signals?topic=a/b'), 'mobile-signals');
  assert.equal(routeOf('GET', '/mobile/v1/queues/~/jobs/1?group=a/b'), 'mobile-job');
  assert.equal(routeOf('POST', '/mobile/graphql'), 'mobile-graphql');
  assert.equal(routeOf('POST', '/grapevine.v1.Queues/Lease'), 'service-lease');
  assert.equal(routeOf('POST', '/grapevine.v1.Queues/Settle'), 'service-queues');
});

test('only the built-in routes for short calls use dispatch; the routes of users use proxy', () => {
  const table = new RouteTable(loadConfig({ environment: {} }).gateway, { development: false });
  const engineOf = (url, headers = {}) => table.find({ url, method: 'GET', headers }).route.engine;
  for (const url of ['/web/graphql', '/mobile/v1/topics/a%2Fb/messages', '/mobile/v1/queues/a']) {
    assert.equal(engineOf(url), 'dispatch', url);
  }
  for (const url of ['/console/', '/mobile/v1/docs', '/mobile/v1/sync']) assert.equal(engineOf(url), 'proxy', url);
  assert.equal(engineOf('/web/graphql', { accept: 'text/event-stream' }), 'proxy');
  assert.equal(routeList.parse([{ name: 'own', path: '/**', upstream: 'web', scopes: 'public' }])[0].engine, 'proxy');
});

test('an optional route that needs no upstream is kept', () => {
  const find = finder(
    { name: 'moved', path: '/a', upstream: undefined, redirect: '/', optional: true },
    { name: 'page', path: '/b', upstream: undefined, compose: { a: { path: '/c' } }, optional: true },
  );
  assert.deepEqual([find('/a'), find('/b')], ['moved', 'page']);
});
