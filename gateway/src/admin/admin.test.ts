import assert from 'node:assert/strict';
import { once } from 'node:events';
import { get } from 'node:http';
import { after, before, test } from 'node:test';
import { release } from '@grapevine/shared/process/release.ts';
import { sendRaw, statuses } from '@grapevine/test/gateway/support/raw-connection.ts';
import { type RunningGateway, startRunningGateway } from '@grapevine/test/gateway/support/running-gateway.ts';

let gateway: RunningGateway;
before(async () => {
  gateway = await startRunningGateway();
  await gateway.fetch('/web/x');
  await gateway.fetch('/nowhere');
});
after(() => gateway.stop());

async function read(path: string): Promise<Record<string, unknown>> {
  const response = await fetch(gateway.adminUrl + path);
  assert.equal(response.status, 200);
  return (await response.json()) as Record<string, unknown>;
}

test('health and readiness', async () => {
  assert.deepEqual(await read('/healthz'), { status: 'ok', ...release() });
  assert.deepEqual(await read('/readyz'), { status: 'ready', ...release() });
});

test('metrics count requests by route and status class, and errors by code', async () => {
  const text = await (await fetch(`${gateway.adminUrl}/metrics`)).text();
  assert.match(text, /^grapevine_gateway_tracked_callers\{limit="principal"\} 1$/m);
  assert.match(text, /grapevine_gateway_request_seconds_count\{route="web",status="2xx"\} 1/);
  assert.match(text, /grapevine_gateway_refusals_total\{code="NOT_FOUND"\} 1/);
  assert.match(text, /grapevine_gateway_breaker_open\{upstream="mobile",target="http:\/\/127[^"]*"\} 0/);
  assert.match(text, /grapevine_gateway_in_flight 0/);
  assert.match(text, /grapevine_gateway_callers_total\{proof="token"\} 1/);
});

test('upstreams show breakers and load', async () => {
  const window = { requests: 1, failures: 0, refused: 0 };
  const state = {
    state: 'sound',
    breaker: 'closed',
    healthy: true,
    ejected: false,
    ejections: 0,
    inFlight: 0,
    latencyMs: 0,
  };
  const attempts = { retries: 0, hedges: 0, withheld: 0 };
  const web = { url: gateway.web.url, ...state, window };
  const mobile = { ...web, url: gateway.mobile.url, window: { ...window, requests: 0 } };
  assert.deepEqual(await read('/upstreams'), {
    upstreams: [
      { name: 'web', isBff: true, attempts, instances: [web] },
      { name: 'mobile', isBff: true, attempts, instances: [mobile] },
    ],
  });
});

test('routes are shown as configured, with their defaults', async () => {
  const { routes } = (await read('/routes')) as { routes: { name: string }[] };
  assert.deepEqual(
    routes.find(({ name }) => name === 'mobile'),
    {
      name: 'mobile',
      path: '/mobile/v1/**',
      methods: ['GET', 'HEAD', 'POST', 'PUT', 'PATCH', 'DELETE', 'OPTIONS'],
      headers: {},
      developmentOnly: false,
      compress: false,
      optionalToken: false,
      pages: false,
      rawPaths: false,
      upstream: 'mobile',
      engine: 'dispatch',
      transparent: false,
      webSockets: false,
      priority: 'normal',
      cache: true,
      optional: false,
      scopes: {
        read: 'messages:read',
        write: ['messages:write', 'messages:post'],
        DELETE: ['messages:erase', 'messages:post'],
      },
      requestHeaders: { set: {}, remove: [] },
      keepHeaders: [],
      claimHeaders: {},
      responseHeaders: { set: {}, remove: [] },
      answerHeaders: { set: {}, remove: [] },
      longPoll: false,
    },
  );
});

test('limits show the rates, how many keys they count, and the load', async () => {
  const { load, ...limits } = (await read('/limits')) as { load: { loopDelayMs: number } };
  const { loopDelayMs, ...rest } = load;
  assert.ok(loopDelayMs >= 0);
  assert.deepEqual(rest, {
    maxInFlight: 8_192,
    maxStreams: 16_000,
    maxLoopDelayMs: 60_000,
    inFlight: 0,
    streams: 0,
    shed: { 'in-flight': 0, streams: 0, cell: 0, route: 0, 'loop-delay': 0 },
  });
  assert.deepEqual(limits, {
    countedIn: 'memory',
    rates: [
      // The address has one count for requests, and one for checks of new tokens.
      { per: 'address', perSecond: 1_000, burst: 2_000, tracked: 2, refused: 0 },
      { per: 'principal', perSecond: 500, burst: 1_000, tracked: 1, refused: 0 },
    ],
    maxBodyBytes: 2_097_152,
  });
});

test('the cache shows its statistics, and is purged by URL, by prefix and completely', async () => {
  assert.deepEqual(await read('/cache'), {
    entries: 0,
    bytes: 0,
    evictions: 0,
    invalidations: 0,
    requests: { hit: 0, stale: 0, revalidated: 0, collapsed: 0, miss: 0, bypass: 0 },
  });
  const purge = (query: string): Promise<Response> =>
    fetch(`${gateway.adminUrl}/cache/purge${query}`, { method: 'POST' });
  for (const query of ['?all=true', '?url=/x', '?prefix=http://a.example/']) {
    assert.deepEqual(await (await purge(query)).json(), { purged: 0 }, query);
  }
  for (const query of ['', '?all=no', '?url=/x&all=true', '?prefix=', '?everything']) {
    const refused = await purge(query);
    assert.equal(refused.status, 400, query);
    assert.equal(((await refused.json()) as { code: string }).code, 'INVALID_ARGUMENT');
  }
  const read405 = await fetch(`${gateway.adminUrl}/cache/purge`);
  assert.deepEqual([read405.status, read405.headers.get('allow')], [405, 'POST']);
});

test('all other requests get a problem document', async () => {
  const unknown = await fetch(`${gateway.adminUrl}/secrets`);
  assert.equal(unknown.status, 404);
  assert.equal(unknown.headers.get('content-type'), 'application/problem+json');
  const written = await fetch(`${gateway.adminUrl}/limits`, { method: 'POST' });
  assert.equal(written.status, 405);
  assert.equal(written.headers.get('allow'), 'GET, HEAD');
  for (const path of ['/LIMITS', '/limits/', '/%E0']) {
    assert.equal((await fetch(gateway.adminUrl + path)).status, 404, path);
  }
  assert.equal((await fetch(`${gateway.adminUrl}/limits`, { method: 'OPTIONS' })).status, 405);
  assert.equal((await fetch(`${gateway.adminUrl}/limits`, { method: 'HEAD' })).status, 200);
});

test('routes are shown without the keys in their headers', async () => {
  const keys = { requestHeaders: { set: { 'x-key': 'secret-1' } }, headers: { 'x-cdn': { equals: 'secret-2' } } };
  const own = await startRunningGateway({
    extraRoutes: [{ name: 'shop', path: '/shop', upstream: 'web', scopes: 'public', ...keys }],
  });
  const text = await (await fetch(`${own.adminUrl}/routes`)).text().finally(() => own.stop());
  assert.match(text, /"x-key":"\(hidden\)"/);
  assert.doesNotMatch(text, /secret-/);
});

test('with adminLocalOnly, other addresses get only health and metrics', async (t) => {
  const own = await startRunningGateway({ adminLocalOnly: true });
  t.after(() => own.stop());
  const status = async (path, localAddress) => {
    const [response] = await once(get(own.adminUrl + path, { localAddress, agent: false }), 'response');
    return response.resume().statusCode;
  };
  assert.equal(await status('/config', '127.0.0.1'), 200);
  assert.deepEqual([await status('/config', '127.0.0.2'), await status('/metrics', '127.0.0.2')], [403, 200]);
});

test('a foreign host name gets only health and metrics', async () => {
  const status = async (path: string, host: string, { adminUrl } = gateway): Promise<unknown> => {
    const request = `GET ${path} HTTP/1.1\r\nHost: ${host}\r\nConnection: close\r\n\r\n`;
    return statuses((await sendRaw(Number(new URL(adminUrl).port), request)).text)[0];
  };
  for (const host of ['other.example:9080', 'other.example.', '127.0.0.1.example', 'localhost.example']) {
    assert.deepEqual([await status('/routes', host), await status('/healthz', host)], [403, 200], host);
  }
  for (const host of ['localhost:9080', '[::1]:9080', '10.0.0.5', 'gateway', 'gateway.chat.svc.cluster.local']) {
    assert.equal(await status('/routes', host), 200, host);
  }
  const named = await startRunningGateway({ adminNames: ['*.ops.example'] });
  assert.equal(await status('/routes', 'a.ops.example', named).finally(() => named.stop()), 200);
});
