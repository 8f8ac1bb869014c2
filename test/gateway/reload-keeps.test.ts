/** Checks the table "What a reload keeps" in docs/reference/gateway.md, for every option of the gateway. */
import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { after, before, type TestContext, test } from 'node:test';
import { openCredentials } from '@grapevine/gateway/identify/open-credentials.ts';
import { waitsForStart } from '@grapevine/gateway/reload/options-at-start.ts';
import { startGateway } from '@grapevine/gateway/server.ts';
import { gateway as schema } from '@grapevine/shared/config/gateway/gateway-schema.ts';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { systemRandom } from '@grapevine/shared/ports/random.ts';
import { createLogger } from '@grapevine/shared/process/logging.ts';
import { Registry } from '@prometheus-io/client';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';
import { until } from '../fixtures/until.ts';
import { startRecordingUpstream } from './support/recording-upstream.ts';
import { edgeKeys, hmacKey, signWithHmac } from './support/running-gateway.ts';
import { slowPoints } from './support/slow-points.ts';

const directory = await temporaryFolder();
const fileOf = (name: string) => `${directory.path}/${name}`;
before(async () => {
  const keys = [{ kty: 'oct', alg: 'HS256', kid: 'hs', k: hmacKey.toString('base64url') }];
  await writeFile(fileOf('jwks.json'), JSON.stringify({ keys }));
  await writeFile(fileOf('eu.key'), 'eu'.repeat(32));
});
after(() => directory[Symbol.asyncDispose]());

const shopRoute = { name: 'shop', path: '/shop/**', upstream: 'shop', scopes: 'authenticated', cache: true };
const otherRoute = { name: 'other', path: '/other', upstream: 'shop', scopes: 'public' };
const rate = { perSecond: 70, burst: 70 };

/**
 * For each option that a reload applies: another value, and what changing it may reset. A section stands for all its
 * options if the gateway takes it as a whole. A function gets the URL of the upstream.
 */
const changes = {
  healthPath: ['/healthz'],
  adminLocalOnly: [true],
  adminNames: [['admin.example']],
  cors: [{ origins: ['https://app.example'] }],
  auth: [{ jwksFile: fileOf('jwks.json'), cacheEntries: 7 }, 'credentials'],
  'revocations.upstreams': [['web']],
  'revocations.required': [true],
  'ipAccess.allow': [['127.0.0.1']],
  'ipAccess.deny': [['192.0.2.1']],
  'ipAccess.trustedProxies': [['192.0.2.1']],
  upstreams: [(url) => ({ web: [url], mobile: [url], shop: [url], blog: [url] }), 'cache'],
  cells: [
    (url) => ({ eu: { edgeKeyFile: fileOf('eu.key'), upstreams: { web: [url], mobile: [url] }, default: true } }),
    'cache',
    'credentials',
    // The same subject in a cell is another principal.
    'quota',
  ],
  cellClaim: ['tenant'],
  routes: [[{ ...otherRoute, upstream: 'web' }], 'cache'],
  extraRoutes: [[shopRoute, otherRoute], 'cache'],
  bffs: [['web'], 'cache'],
  'rateLimit.principal': [rate, 'principals'],
  'rateLimit.address': [rate, 'addresses'],
  'rateLimit.costPerRequest': [7],
  'rateLimit.maxKeys': [700, 'principals', 'addresses'],
  'rateLimit.endUsers.maxInFlight': [70],
  'rateLimit.endUsers.maxStreams': [1],
  cache: [{ maxEntries: 7 }, 'cache'],
  breaker: [{ volume: 70 }, 'health'],
  ejection: [{ failures: 7 }, 'health'],
  healthCheck: [{ intervalMs: 3_000_000 }, 'health'],
  'retry.attempts': [2],
  'retry.budgetRatio': [0.7],
  'retry.backoffMs': [7],
  deadlineMs: [70_000],
  'load.maxInFlight': [70],
  'load.maxStreams': [70],
  'load.maxLoopDelayMs': [59_000],
  maxBodyBytes: [7_000],
  requestTimeoutMs: [70_000],
  upstreamTimeoutMs: [70_000, 'health'],
  upstreamMaxInFlight: [70, 'health'],
};

/** Returns the options below `path` that are not in `changes`, and need no restart. */
function unclassified({ def }, path = ''): string[] {
  if (path in changes || (path !== '' && waitsForStart(`gateway.${path}`))) return [];
  if (def.innerType !== undefined) return unclassified(def.innerType, path);
  if (path === '' && def.out !== undefined) return unclassified(def.out);
  if (def.shape === undefined) return [path];
  return Object.entries(def.shape).flatMap(([name, option]) => unclassified(option, path ? `${path}.${name}` : name));
}

test('every option needs a restart, or says what a change of it keeps', () => {
  assert.deepEqual(unclassified(schema), []);
});

function withOption(section, [name, ...rest]: string[], value) {
  return { ...section, [name]: rest.length === 0 ? value : withOption(section?.[name], rest, value) };
}

/** Starts a gateway whose upstream responds with `price`, and leaves `/shop/events`, `/shop/slow` and writes open. */
async function start(t: TestContext) {
  const upstream = await startRecordingUpstream();
  const state = { price: 'old', credentials: 0, writes: [] };
  upstream.respondWith(({ url, method }, response) => {
    if (method === 'PUT') state.writes.push(response);
    else if (url === '/shop/events') response.writeHead(200, { 'content-type': 'text/event-stream' }).write(':\n\n');
    else if (url !== '/shop/slow') response.writeHead(200, { 'cache-control': 'public, max-age=60' }).end(state.price);
  });
  const section = {
    port: 0,
    drainMs: 50,
    auth: { jwksFile: fileOf('jwks.json') },
    load: { maxLoopDelayMs: 60_000 },
    healthCheck: { intervalMs: 3_600_000 },
    breaker: { windowMs: 600_000 },
    revocations: { upstreams: [], required: false },
    rateLimit: { endUsers: { maxStreams: 2 } },
    upstreams: { web: [upstream.url], mobile: [upstream.url], shop: [upstream.url] },
    extraRoutes: [shopRoute],
  };
  const clock = new ManualClock(Date.now());
  const logger = createLogger({ name: 'gateway', level: 'silent' });
  const gateway = await startGateway({
    ...{ clock, logger, edgeKeys, random: systemRandom, metrics: new Registry(), openPoints: slowPoints.open },
    ...{ config: schema.parse(section), rotateAfterMs: 0, development: false, tracing: undefined },
    openCredentials: (auth) => {
      state.credentials++;
      return openCredentials(auth, { clock, logger });
    },
  });
  t.after(() => gateway.stop().then(upstream.stop));
  const authorization = `Bearer ${await signWithHmac('ada', 'messages:read:news')}`;
  const ask = (path: string, { method = 'GET', accept = '*/*' } = {}) =>
    fetch(`http://127.0.0.1:${gateway.port}/shop/${path}`, { method, headers: { authorization, accept } });
  const reload = async (path: string, value) => {
    const next = withOption(section, path.split('.'), typeof value === 'function' ? value(upstream.url) : value);
    assert.notDeepEqual(schema.parse(next), schema.parse(section));
    (await gateway.prepare(schema.parse(next))).commit();
  };
  return { gateway, upstream, state, ask, reload };
}

for (const [path, [value, ...renewed]] of Object.entries(changes)) {
  test(`a change of ${path} keeps all${renewed.length > 0 ? ` but ${renewed.join(', ')}` : ''}`, async (t) => {
    const { gateway, upstream, state, ask, reload } = await start(t);
    const stream = () => ask('events', { accept: 'text/event-stream' });
    await (await ask('price')).text();
    const streams = [await stream(), await stream()];
    ask('slow').catch(() => {});
    await until('the slow request is open', () => upstream.started() - upstream.checks() === 4);
    const observe = async () => {
      const { load, cache, rates, upstreams } = gateway.status();
      const { attempts, instances } = upstreams.find(({ name }) => name === 'shop');
      const { inFlight, window } = instances[0];
      const tracked = (name: string) => rates.find(({ per }) => per === name).tracked;
      return {
        open: [load.inFlight, load.streams, inFlight],
        retries: attempts.retries,
        cache: cache.entries,
        principals: tracked('principal'),
        addresses: tracked('address'),
        health: window.requests > 0,
        credentials: state.credentials,
        quota: (await stream()).status,
      };
    };
    // The status has the counts themselves, which saves a failing instance.
    gateway.status().upstreams.find(({ name }) => name === 'shop').attempts.retries = 5;
    const earlier = await observe();
    assert.deepEqual([earlier.open, earlier.quota], [[1, 2, 3], 429]);
    await reload(path, value);
    const later = await observe();
    const changed = Object.keys(earlier).filter((name) => String(earlier[name]) !== String(later[name]));
    assert.deepEqual(changed.sort(), renewed.sort());
    // Used last, because the garbage collector closes the connection of an unused response.
    assert.ok(streams.every(({ ok }) => ok));
  });
}

test('new limits apply to what was opened before them', async (t) => {
  const { gateway, upstream, ask, reload } = await start(t);
  ask('slow').catch(() => {});
  await until('the request is open', () => upstream.started() - upstream.checks() === 1);
  for (const [path, status] of [
    ['load.maxInFlight', 503],
    ['upstreamMaxInFlight', 503],
    ['rateLimit.endUsers.maxInFlight', 429],
  ]) {
    await until('the last response has ended', () => gateway.status().load.inFlight === 1);
    await reload(path, 1);
    assert.equal((await ask('price')).status, status, path);
  }
});

test('a write that began before a reload removes the responses that were cached after it', async (t) => {
  const { state, ask, reload } = await start(t);
  const write = ask('price', { method: 'PUT' });
  const response = await until('the write has arrived', () => state.writes[0]);
  await reload('extraRoutes', [shopRoute, otherRoute]);
  assert.equal(await (await ask('price')).text(), 'old');
  state.price = 'new';
  response.end();
  await write;
  assert.equal(await (await ask('price')).text(), 'new');
});
