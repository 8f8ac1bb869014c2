import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { afterEach, test } from 'node:test';
import { until } from '../../fixtures/until.ts';
import { type RunningGateway, startRunningGateway } from '../support/running-gateway.ts';

const patientMs = 30_000;

let gateway: RunningGateway;
afterEach(() => gateway.stop());

async function code(response: Response): Promise<string> {
  const { code: found } = (await response.json()) as { code?: string };
  return `${response.status} ${found}`;
}

async function operator(): Promise<RequestInit> {
  const token = await gateway.token({ subject: 'op', scope: 'messages:read cluster:read' });
  return { headers: { authorization: `Bearer ${token}` } };
}

/** The upstream's responses wait until `release` is called. */
function holdAnswers(): () => void {
  const { promise, resolve } = Promise.withResolvers<void>();
  gateway.web.respondWith((request, response) => {
    request.resume();
    void promise.then(() => response.end('{}'));
  });
  return resolve;
}

async function load(): Promise<{
  inFlight: number;
  streams: number;
  shed: Record<string, number>;
  loopDelayMs: number;
}> {
  const limits = (await (await fetch(`${gateway.adminUrl}/limits`)).json()) as { load: never };
  return limits.load;
}

test('behind a slow upstream, excess requests are rejected immediately, and operators are still admitted', async () => {
  gateway = await startRunningGateway({ load: { maxInFlight: 10, maxLoopDelayMs: 60_000 } });
  const release = holdAnswers();
  const waiting = Array.from({ length: 10 }, () => gateway.fetch('/web/x'));
  await until('ten are open', () => gateway.web.started() === 10, patientMs);
  const refused = await gateway.fetch('/web/x', { method: 'POST', body: '{}' });
  const retryAfter = Number(refused.headers.get('retry-after'));
  assert.ok(retryAfter >= 1 && retryAfter <= 3, `Retry-After: ${retryAfter}`);
  assert.equal(await code(refused), '503 OVERLOADED');
  const asOperator = await operator();
  waiting.push(gateway.fetch('/web/x', asOperator));
  await until('an operator got in', () => gateway.web.started() === 11, patientMs);
  // The reserve for operators is limited too.
  assert.equal(await code(await gateway.fetch('/web/x', asOperator)), '503 OVERLOADED');
  assert.equal((await fetch(`${gateway.adminUrl}/healthz`)).status, 200);
  const { inFlight, shed } = await load();
  assert.equal(inFlight, 11);
  assert.deepEqual(shed, { 'in-flight': 2, streams: 0, cell: 0, route: 0, 'loop-delay': 0 });
  release();
  for (const response of await Promise.all(waiting)) assert.equal(response.status, 200);
  assert.equal(gateway.web.started(), 11);
  await until('all have left', async () => (await load()).inFlight === 0, patientMs);
  assert.equal((await gateway.fetch('/web/x')).status, 200);
});

test('streams have a limit of their own, and leave room for requests', async () => {
  gateway = await startRunningGateway({
    load: { maxInFlight: 2, maxStreams: 4, maxLoopDelayMs: 60_000 },
    upstreamMaxInFlight: 2,
  });
  gateway.web.respondWith(({ url }, response) => {
    if (url === '/web/events') response.writeHead(200, { 'content-type': 'text/event-stream' }).write('data: 1\n\n');
    else response.end('{}');
  });
  const events = { headers: { accept: 'text/event-stream' } };
  const open: Response[] = [];
  for (let count = 0; count < 4; count++) open.push(await gateway.fetch('/web/events', events));
  assert.deepEqual(
    open.map(({ status }) => status),
    [200, 200, 200, 200],
  );
  assert.equal((await gateway.fetch('/web/x')).status, 200);
  const refused = await gateway.fetch('/web/events', events);
  assert.equal(refused.status, 503);
  assert.match(await refused.text(), /maxStreams.*OVERLOADED|OVERLOADED.*maxStreams/);
  // Streams that could not be recognized by their requests are limited too.
  open.push(await gateway.fetch('/web/events'), await gateway.fetch('/web/events'));
  assert.equal(await code(await gateway.fetch('/web/events')), '503 OVERLOADED');
  const { inFlight, streams } = await load();
  assert.deepEqual({ inFlight, streams }, { inFlight: 2, streams: 4 });
  for (const { body } of open) await body?.cancel();
  await until('all have left', async () => (await load()).streams + (await load()).inFlight === 0, patientMs);
  assert.equal((await gateway.fetch('/web/x')).status, 200);
});

test('an overloaded route does not affect the others', async () => {
  const route = { upstream: 'web', scopes: { read: 'messages:read', write: 'messages:read' } };
  gateway = await startRunningGateway({
    routes: [
      { ...route, name: 'reports', path: '/reports/**', maxInFlight: 2 },
      { ...route, name: 'rest', path: '/web/**' },
    ],
  });
  const release = holdAnswers();
  const waiting = [gateway.fetch('/reports/a'), gateway.fetch('/reports/b')];
  await until('two are open', () => gateway.web.started() === 2, patientMs);
  assert.equal(await code(await gateway.fetch('/reports/c')), '503 OVERLOADED');
  waiting.push(gateway.fetch('/web/x'));
  await until('another route is served', () => gateway.web.started() === 3, patientMs);
  release();
  for (const response of await Promise.all(waiting)) assert.equal(response.status, 200);
  assert.equal((await gateway.fetch('/reports/c')).status, 200);
});

const slowRoute = { name: 'web', path: '/web/**', upstream: 'web', scopes: 'authenticated' };
const rate = { perSecond: 1_000, burst: 1_000 };
const highRates = { rateLimit: { principal: rate, address: rate } };
const hundredPlaces = { load: { maxInFlight: 100, maxLoopDelayMs: 60_000 } };
for (const [limit, settings, shedReasons] of [
  ['the process', hundredPlaces, ['in-flight']],
  ['an instance', { upstreamMaxInFlight: 100 }, []],
  ['a route', { routes: [{ ...slowRoute, maxInFlight: 100 }] }, ['route']],
] as const) {
  test(`one caller whose requests wait leaves a tenth of the places of ${limit} to others`, async () => {
    gateway = await startRunningGateway({ ...settings, ...highRates });
    const release = holdAnswers();
    const waiting = Array.from({ length: 90 }, () => gateway.fetch('/web/x'));
    await until('all are open', () => gateway.web.started() === 90, patientMs);
    const signal = AbortSignal.timeout(patientMs);
    assert.equal(await code(await gateway.fetch('/web/x', { signal })), '429 RATE_LIMITED');
    const authorization = `Bearer ${await gateway.token({ subject: 'other' })}`;
    waiting.push(gateway.fetch('/web/x', { headers: { authorization } }));
    await until('the other caller is served', () => gateway.web.started() > 90, patientMs);
    release();
    for (const response of await Promise.all(waiting)) assert.equal(response.status, 200);
    const counted = Object.entries((await load()).shed).flatMap(([reason, count]) => (count > 0 ? reason : []));
    assert.deepEqual(counted, shedReasons);
  });
}

test('a caller with many open requests may still exceed the limit on a route with high priority', async () => {
  gateway = await startRunningGateway({ ...hundredPlaces, ...highRates, routes: [{ ...slowRoute, priority: 'high' }] });
  const release = holdAnswers();
  let ended = 0;
  const waiting = Array.from({ length: 105 }, () => gateway.fetch('/web/x').finally(() => ended++));
  await until('each is open or refused', () => gateway.web.started() + ended === 105, patientMs);
  release();
  for (const response of await Promise.all(waiting)) assert.equal(response.status, 200);
});

test('without time for all requests, only the caller who sends the most is rejected', async (t) => {
  gateway = await startRunningGateway({ load: { maxLoopDelayMs: 1_000 } });
  const asOperator = await operator();
  const asOther = { headers: { authorization: `Bearer ${await gateway.token({ subject: 'other' })}` } };
  // Everything seems to take so long that each turn of the event loop has time for one request.
  let nowMs = performance.now();
  const slowness = t.mock.method(performance, 'now', () => (nowMs += 2));
  let isFlooding = true;
  const codes = new Set<string>();
  const flood = Array.from({ length: 60 }, async () => {
    while (isFlooding) codes.add(await code(await gateway.fetch('/web/x')));
  });
  try {
    await until('the flood is rejected', () => codes.has('503 OVERLOADED'), 100 * patientMs);
    assert.equal((await gateway.fetch('/web/x', asOther)).status, 200);
    assert.equal((await gateway.fetch('/web/x', asOperator)).status, 200);
    assert.equal((await gateway.fetch('/mobile/v1/x')).status, 200, 'the same caller on a quiet route');
  } finally {
    isFlooding = false;
    await Promise.all(flood);
    slowness.mock.restore();
  }
  assert.notEqual((await load()).shed['loop-delay'], 0);
  assert.equal((await gateway.fetch('/web/x')).status, 200);
});

test('the connections of one address are limited', async () => {
  gateway = await startRunningGateway({ maxConnectionsPerAddress: 3 });
  const open: Socket[] = [];
  for (let count = 0; count < 3; count++) {
    const socket = connect(gateway.port, '127.0.0.1');
    await once(socket, 'connect');
    open.push(socket);
  }
  const fourth = connect(gateway.port, '127.0.0.1');
  fourth.on('error', () => {});
  await once(fourth.resume(), 'close');
  for (const socket of open) assert.equal(socket.readyState, 'open');
  open[0]?.destroy();
  await until(
    'there is room for one',
    async () => (await gateway.fetch('/web/x').catch(() => undefined))?.status === 200,
  );
  for (const socket of open) socket.destroy();
  const metrics = await (await fetch(`${gateway.adminUrl}/metrics`)).text();
  assert.match(metrics, /grapevine_gateway_connections_refused_total [1-9]/);
});

test('a client that does not read its response is disconnected', async () => {
  gateway = await startRunningGateway({ upstreamTimeoutMs: 500 });
  const chunk = Buffer.alloc(1024 * 1024);
  gateway.web.respondWith((request, response) => {
    request.resume();
    const pour = (): void => {
      while (response.write(chunk));
    };
    response.on('drain', pour);
    pour();
  });
  const client = connect(gateway.port, '127.0.0.1');
  client.on('error', () => {});
  const head = `GET /web/x HTTP/1.1\r\nhost: x\r\nauthorization: Bearer ${await gateway.token()}\r\n\r\n`;
  client.pause().write(head);
  await until('its request has begun', () => gateway.web.started() === 1, patientMs);
  await until('the upstream is rid of it', () => gateway.web.aborted() === 1, patientMs);
  client.destroy();
});
