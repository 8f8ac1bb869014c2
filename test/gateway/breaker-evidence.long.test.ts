import assert from 'node:assert/strict';
import { test } from 'node:test';
import { timeBreakersBy } from '../fixtures/library-timers.ts';
import { until } from '../fixtures/until.ts';
import { startRecordingUpstream } from './support/recording-upstream.ts';
import { startRunningGateway } from './support/running-gateway.ts';

const routes = [
  { name: 'orders', path: '/orders', upstream: 'shop', scopes: 'authenticated' },
  { name: 'pages', path: '/**', upstream: 'shop', scopes: 'public' },
];

/** Starts a gateway with an instance for each function, which returns the status for a path, or responds by itself. */
async function start(t, statuses, options = {}, settings = {}) {
  const instances = await Promise.all(statuses.map(() => startRecordingUpstream()));
  for (const [index, instance] of instances.entries()) {
    instance.respondWith((request, response) => {
      const status = statuses[index](request.url, response);
      if (typeof status === 'number') response.writeHead(status).end();
    });
  }
  const gateway = await startRunningGateway({
    upstreams: { shop: { instances: instances.map(({ url }) => url), ...options } },
    extraRoutes: routes,
    breaker: { volume: 4 },
    retry: { attempts: 1 },
    ...settings,
  });
  timeBreakersBy(gateway.clock, t);
  t.after(() => Promise.all([gateway, ...instances].map((one) => one.stop())));
  const ask = async (path, subject) => {
    const headers = subject === undefined ? {} : { authorization: `Bearer ${await gateway.token({ subject })}` };
    const response = await fetch(gateway.url + path, { headers, redirect: 'manual' });
    await response.text();
    return response.status;
  };
  const states = async () => {
    const { upstreams } = await (await fetch(`${gateway.adminUrl}/upstreams`)).json();
    const shop = upstreams.find(({ name }) => name === 'shop');
    return shop.instances.map(({ breaker, ejections }) => `${breaker} ${ejections}`);
  };
  return { gateway, ask, states };
}

const failures = {
  'responds 500': () => 500,
  'closes the connection': (response) => void response.destroy(),
  'redirects with a header that is too long': (response) =>
    void response.writeHead(302, { location: `/${'x'.repeat(70_000)}` }).end(),
};
const checks = {
  'a health check': [200, {}],
  'a health check at a path that it lacks': [404, {}],
  'no health check': [200, { healthCheck: 'none' }],
};
for (const [failure, fail] of Object.entries(failures)) {
  for (const [check, [ready, options]] of Object.entries(checks)) {
    test(`one caller of a URL that ${failure} stops nobody else at a service with ${check}`, async (t) => {
      const statusOf = (path, response) => (path === '/bad' ? fail(response) : path === '/readyz' ? ready : 200);
      const { ask, states } = await start(t, [statusOf], options);
      for (let count = 0; count < 12; count++) assert.ok([500, 502].includes(await ask('/bad')));
      assert.deepEqual(await states(), ['closed 0']);
      assert.deepEqual([await ask('/orders', 'ada'), await ask('/good')], [200, 200]);
    });
  }
}

test('many callers do not open the breaker of an instance that passes its health check', async (t) => {
  const { ask, states } = await start(t, [(path) => (path === '/orders' ? 503 : 200)]);
  for (let count = 0; count < 12; count++) await ask('/orders', `user-${count}`);
  assert.deepEqual([await states(), await ask('/good')], [['closed 0'], 200]);
});

test('without a health check, failed requests of several callers do not close the last instance', async (t) => {
  const { ask, states } = await start(t, [(path) => (path === '/orders' ? 500 : 200)], { healthCheck: 'none' });
  for (let count = 0; count < 12; count++) assert.equal(await ask('/orders', `user-${count}`), 500);
  assert.deepEqual([await states(), await ask('/good')], [['closed 0'], 200]);
});

test('a caller cannot keep the breaker of a recovered instance open by failing its trials', async (t) => {
  let isBroken = true;
  const { gateway, ask, states } = await start(t, [(path) => (isBroken || path === '/bad' ? 500 : 200)]);
  await until('the breaker opens', async () => (await ask('/bad')) === 503);
  isBroken = false;
  gateway.clock.advance(2_000);
  assert.equal(await ask('/bad'), 500);
  await until('the breaker closes', async () => (await states())[0].startsWith('closed'));
});

const hiddenFailures = {
  'its status': () => 500,
  'a header': (response) => void response.writeHead(202, { 'grapevine-failure': '1' }).end(),
};
for (const [name, fail] of Object.entries(hiddenFailures)) {
  test(`an instance that passes its health check but reports failures by ${name} gets only trials`, async (t) => {
    let isBad = true;
    const statusOf = (path, response) => (isBad && path === '/orders' ? fail(response) : 201);
    const { gateway, ask, states } = await start(t, [statusOf, () => 200]);
    const failuresIn = async (count) => {
      let failures = 0;
      for (let sent = 0; sent < count; sent++) if ((await ask('/orders', 'ada')) !== 200) failures++;
      return failures;
    };
    let failures = 0;
    while (failures < 3) failures += await failuresIn(1);
    assert.deepEqual([await failuresIn(30), await states()], [0, ['open 1', 'closed 0']]);
    gateway.clock.advance(10_000);
    assert.deepEqual([await failuresIn(30), await states()], [1, ['open 2', 'closed 0']]);
    isBad = false;
    gateway.clock.advance(19_999);
    assert.equal(await ask('/orders', 'ada'), 200);
    gateway.clock.advance(1);
    assert.deepEqual([await ask('/orders', 'ada'), await states()], [201, ['closed 2', 'closed 0']]);
  });
}

test('failures inside responses never make the gateway refuse, and clients do not see their header', async (t) => {
  const { gateway, states } = await start(t, [
    (path, response) => (path === '/readyz' ? 503 : hiddenFailures['a header'](response)),
  ]);
  for (let count = 0; count < 12; count++) {
    const { status, headers } = await fetch(`${gateway.url}/page`);
    assert.deepEqual([status, headers.get('grapevine-failure')], [202, null]);
  }
  assert.deepEqual(await states(), ['closed 0']);
});

/** Opens event streams until the first instance has some. Returns for each stream its instance, and if it has ended. */
async function openStreams(t, gateway) {
  const streams = [];
  while (streams.filter(({ instance }) => instance === '0').length < 2 || streams.length < 6) {
    const stop = new AbortController();
    t.after(() => stop.abort());
    const response = await fetch(`${gateway.url}/events`, { signal: stop.signal });
    const stream = { instance: response.headers.get('instance'), end: undefined };
    response.text().then(
      (text) => Object.assign(stream, { end: text }),
      () => {},
    );
    streams.push(stream);
  }
  return () =>
    streams.every(({ instance, end }) => end === (instance === '0' ? ': the server goes away\n\n' : undefined));
}

const withEvents = (instance, statusOf) => (path, response) =>
  path === '/events'
    ? response.writeHead(200, { 'content-type': 'text/event-stream', instance }).flushHeaders()
    : statusOf(path);

test('streams leave an instance that fails its health checks, and stay at the last one', async (t) => {
  const failedChecks = [0, 0];
  let unhealthy = 0;
  const checked = (index) => withEvents(index, () => (index < unhealthy && ++failedChecks[index] ? 503 : 200));
  const { gateway } = await start(
    t,
    [checked(0), checked(1)],
    {},
    { healthCheck: { intervalMs: 100, timeoutMs: 60_000 } },
  );
  const haveOnlyFirstLeft = await openStreams(t, gateway);
  unhealthy = 1;
  await until('the streams of the first instance have ended', haveOnlyFirstLeft);
  unhealthy = 2;
  await until('the other has failed many checks', () => failedChecks[1] > 5);
  assert.ok(haveOnlyFirstLeft());
});

test('streams leave an ejected instance when it has failed a trial', async (t) => {
  const failing = withEvents(0, (path) => (path === '/orders' ? 500 : 200));
  const { gateway, ask, states } = await start(t, [failing, withEvents(1, () => 200)]);
  const haveOnlyFirstLeft = await openStreams(t, gateway);
  while ((await states())[0] !== 'open 1') await ask('/orders', 'ada');
  assert.equal(await ask('/orders', 'ada'), 200);
  assert.ok(!haveOnlyFirstLeft());
  gateway.clock.advance(10_000);
  assert.equal(await ask('/orders', 'ada'), 500);
  await until('its streams have ended', haveOnlyFirstLeft);
});

test('one caller does not eject an instance by sending its cookie only with requests that fail', async (t) => {
  const statusOf = (path) => (path === '/bad' ? 500 : 200);
  const { gateway, ask, states } = await start(t, [statusOf, statusOf], { sticky: 'cookie' });
  const [cookie] = (await fetch(`${gateway.url}/good`)).headers.get('set-cookie').split(';');
  for (let count = 0; count < 8; count++) {
    assert.equal((await fetch(`${gateway.url}/bad`, { headers: { cookie } })).status, 500);
    assert.equal(await ask('/good'), 200);
  }
  assert.deepEqual(await states(), ['closed 0', 'closed 0']);
});

test('requests are hedged at a service that lacks the path of the health check', async (t) => {
  let requests = 0;
  const statusOf = (path) => (path === '/readyz' ? 404 : ++requests % 2 === 0 ? 200 : undefined);
  const extraRoutes = [{ ...routes[1], hedgeAfterMs: 10, timeoutMs: 10_000 }];
  const { gateway, ask } = await start(t, [statusOf, statusOf], {}, { extraRoutes, healthCheck: { intervalMs: 100 } });
  await until('both are unhealthy', async () => {
    const { upstreams } = await (await fetch(`${gateway.adminUrl}/upstreams`)).json();
    return upstreams.find(({ name }) => name === 'shop').instances.every(({ healthy }) => !healthy);
  });
  assert.equal(await ask('/page'), 200);
});
