/** Runs the configurations of docs/gateway/upstreams.md, and deploys by DNS. */
import assert from 'node:assert/strict';
import { rename, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { test } from 'node:test';
import { parse } from 'yaml';
import { codeBlock } from '../fixtures/code-blocks.ts';
import { lastingPort } from '../fixtures/lasting-port.ts';
import { DnsServer } from '../fixtures/servers/dns-server.ts';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';
import { until } from '../fixtures/until.ts';
import { startRunningGateway } from './support/running-gateway.ts';

const rolling = codeBlock('docs/gateway/upstreams.md#rolling', 'yaml', 'upstreams:');
const blueGreen = codeBlock('docs/gateway/upstreams.md#blue-and-green', 'yaml', 'upstreams:');
const canary = codeBlock('docs/gateway/upstreams.md#splitting-traffic-for-a-canary', 'yaml', 'upstreams:');
const extraRoutes = [{ name: 'shop', path: '/shop', upstream: 'shop', scopes: 'public' }];

/** An instance that responds with its name, and fails its checks unless `isReady`. */
async function instance(t, name, { isReady = true, host = '127.0.0.1', port = 0 } = {}) {
  const self = { isReady, status: 200, port: port || (await lastingPort()) };
  const server = createServer({ keepAliveTimeout: 0 }, ({ url }, response) => {
    response.writeHead(url !== '/readyz' ? self.status : self.isReady ? 200 : 503).end(name);
  });
  const start = () => new Promise((resolve) => server.listen(self.port, host, resolve));
  const stop = () => new Promise((resolve) => server.close(resolve).closeAllConnections());
  await start();
  t.after(stop);
  return Object.assign(self, { start, stop, address: `${host}:${self.port}`, url: `http://${host}:${self.port}` });
}

/** Instances become unhealthy only if the upstream says so, and no check times out on a busy machine. */
const healthCheck = { intervalMs: 1_000, timeoutMs: 60_000, unhealthyAfter: 100 };

async function start(t, upstreams, settings = {}) {
  const rateLimit = { address: { perSecond: 100_000, burst: 100_000 } };
  const gateway = await startRunningGateway({ upstreams, extraRoutes, healthCheck, rateLimit, ...settings });
  t.after(() => gateway.stop());
  const post = async () => (await fetch(`${gateway.url}/shop`, { method: 'POST' })).text();
  const instances = async () => {
    const status = await (await fetch(`${gateway.adminUrl}/upstreams`)).json();
    return status.upstreams.find(({ name }) => name === 'shop').instances;
  };
  return {
    post,
    async namesOf(count) {
      const names = [];
      while (names.length < count) names.push(await post());
      return names;
    },
    /** Waits until all instances have these states, and the sound ones have passed a check. */
    reaches: (...states) =>
      until(`the states are ${states}`, async () => {
        const seen = (await instances()).map(({ state, release }) => (state === 'sound' && !release ? '' : state));
        return String(seen) === String(states);
      }),
    changesOf: ({ url }) => gateway.logs.filter(({ target }) => target === url),
  };
}

const withAddresses = (text, first, second) =>
  parse(text.replace('10.0.0.7:3000', first.address).replace('10.0.0.8:3000', second.address)).gateway.upstreams;

test('rolling: a new instance gets requests only after it has passed a check', async (t) => {
  await using directory = await temporaryFolder();
  const path = `${directory.path}/shop`;
  const list = (...lines) => writeFile(`${path}.new`, `${lines.join('\n')}\n`).then(() => rename(`${path}.new`, path));
  const [old, next] = [await instance(t, 'old'), await instance(t, 'new', { isReady: false })];
  await list(old.address);
  const shop = await start(t, parse(rolling.replace('/etc/grapevine/shop', path)).gateway.upstreams);
  await shop.reaches('sound');
  await shop.post();

  await list(old.address, `${next.address} weight=1000`);
  await shop.reaches('sound', 'starting');
  assert.deepEqual(new Set(await shop.namesOf(20)), new Set(['old']));
  await until('it has failed a check', () => shop.changesOf(next).length > 0);
  next.isReady = true;
  await shop.reaches('sound', 'sound');
  assert.ok((await shop.namesOf(20)).includes('new'));
  const changes = shop.changesOf(next).map(({ upstream, state, reason }) => `${upstream} ${state}: ${reason}`);
  assert.match(changes.join('\n'), /^shop starting: it has not passed .*\nshop sound: it .*$/);

  await list(next.address);
  await shop.reaches('sound');
  await old.stop();
  assert.deepEqual(new Set(await shop.namesOf(5)), new Set(['new']));
});

test('blue and green: the instance with the weight gets all requests once it is ready', async (t) => {
  const [blue, green] = [await instance(t, 'blue'), await instance(t, 'green')];
  const before = await start(t, withAddresses(blueGreen, blue, green));
  await before.reaches('sound', 'sound');
  assert.deepEqual(new Set(await before.namesOf(20)), new Set(['blue']));

  green.isReady = false;
  const after = await start(t, withAddresses(blueGreen, green, blue));
  await after.reaches('starting', 'sound');
  assert.deepEqual(new Set(await after.namesOf(20)), new Set(['blue']));
  green.isReady = true;
  await after.reaches('sound', 'sound');
  assert.deepEqual(new Set(await after.namesOf(20)), new Set(['green']));
});

test('canary: it gets few requests, and is ejected with a warning if they fail', async (t) => {
  const [stable, next] = [await instance(t, 'stable'), await instance(t, 'canary')];
  const shop = await start(t, withAddresses(canary, stable, next), { ejection: { baseMs: 300_000 } });
  await shop.reaches('sound', 'sound');
  assert.ok((await shop.namesOf(100)).filter((name) => name === 'canary').length < 20);
  next.status = 500;
  for (let count = 0; count < 3_000 && shop.changesOf(next).length < 2; count++) await shop.post();
  await shop.reaches('sound', 'ejected');
  const changes = shop.changesOf(next).map(({ level, state }) => `${level} ${state}`);
  assert.deepEqual(changes, ['info suspect', 'warn ejected']);
});

test('an instance that has restarted at its address must pass a check again', async (t) => {
  const [other, restarted] = [await instance(t, 'other'), await instance(t, 'restarted')];
  const instances = [other.url, { url: restarted.url, weight: 1_000 }];
  const shop = await start(t, { shop: { instances, healthCheck: { intervalMs: 500_000 } } });
  await shop.reaches('sound', 'sound');
  await until('it has an open connection', async () => (await shop.post()) === 'restarted');
  await restarted.stop();
  await until('its stop is logged', () => shop.changesOf(restarted).some(({ state }) => state === 'unreachable'));
  restarted.isReady = false;
  await restarted.start();
  await shop.reaches('sound', 'starting');
  assert.deepEqual(new Set(await shop.namesOf(5)), new Set(['other']));
});

test('an upstream has its own options for checks and ejection', async (t) => {
  const [good, bad] = [await instance(t, 'good'), await instance(t, 'bad')];
  const own = { healthCheck: { intervalMs: 100, unhealthyAfter: 1 }, ejection: { failures: 1, baseMs: 300_000 } };
  const common = { healthCheck: { ...healthCheck, intervalMs: 3_600_000 } };
  const shop = await start(t, { shop: { instances: [good.url, bad.url], ...own } }, common);
  await shop.reaches('sound', 'sound');
  await until('the other has served a request', async () => (await shop.post()) === 'good');
  bad.status = 500;
  await until('it has failed once', async () => (await shop.post()) === 'bad');
  await shop.reaches('sound', 'ejected');
  good.isReady = false;
  await until('the other is unhealthy', () => shop.changesOf(good).some(({ state }) => state === 'unhealthy'));
});

for (const [cause, ttlSeconds] of [
  ['its TTL has passed', 1],
  ['an instance refuses a connection', 3_600],
]) {
  test(`DNS is asked again when ${cause}`, async (t) => {
    await using dns = await DnsServer.open();
    const old = await instance(t, 'old');
    await instance(t, 'new', { host: '127.0.0.2', port: old.port });
    Object.assign(dns, { ttlSeconds, zone: new Map([['shop.test', ['127.0.0.1']]]) });
    const shop = await start(t, {
      shop: { kind: 'dns', name: 'shop.test', port: old.port, servers: [dns.address], intervalMs: 3_600_000 },
    });
    assert.equal(await shop.post(), 'old');
    dns.zone = new Map([['shop.test', ['127.0.0.2']]]);
    if (ttlSeconds > 1) await old.stop();
    await until('the new instance is used', async () => (await shop.post()) === 'new');
  });
}

test('DNS is asked again when one of several instances stops between two requests', async (t) => {
  await using dns = await DnsServer.open();
  const old = await instance(t, 'old');
  await instance(t, 'other', { host: '127.0.0.2', port: old.port });
  await instance(t, 'new', { host: '127.0.0.3', port: old.port });
  Object.assign(dns, { ttlSeconds: 3_600, zone: new Map([['shop.test', ['127.0.0.1', '127.0.0.2']]]) });
  const instances = { kind: 'dns', name: 'shop.test', port: old.port, servers: [dns.address], intervalMs: 3_600_000 };
  const shop = await start(t, { shop: { instances, slowStartMs: 0 } });
  await shop.reaches('sound', 'sound');
  dns.zone = new Map([['shop.test', ['127.0.0.2', '127.0.0.3']]]);
  await old.stop();
  await shop.reaches('unreachable', 'sound');
  await until('the new instance is used', async () => (await shop.post()) === 'new');
});

test('an instance that refuses its checks is unreachable, even without requests', async (t) => {
  const running = await instance(t, 'running');
  const shop = await start(t, { shop: [running.url, `http://127.0.0.1:${await lastingPort()}`] });
  await shop.reaches('sound', 'unreachable');
});
