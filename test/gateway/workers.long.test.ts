import assert from 'node:assert/strict';
import { once } from 'node:events';
import { Agent, createServer, request as httpRequest } from 'node:http';
import type { AddressInfo } from 'node:net';
import { after, before, test } from 'node:test';
import { isAlive } from '../fixtures/is-alive.ts';
import { until } from '../fixtures/until.ts';
import { echoWebSocket } from './support/echo-websockets.ts';
import {
  type GatewayProcess,
  longDrain,
  readyPorts,
  refusesConnections,
  startWorkers,
  workerPids,
} from './support/gateway-process.ts';
import { type RecordingUpstream, startRecordingUpstream } from './support/recording-upstream.ts';
import { signWithHmac } from './support/running-gateway.ts';

/** Processes start and stop in these tests, also on busy machines. */
const patientMs = 60_000;

/** The tests share it and run in this order, because processes take seconds to start. The last test stops it. */
let gateway: GatewayProcess;
let ports: { readonly http: number; readonly admin: number };
let upstream: RecordingUpstream;
let authorization: string;

before(async () => {
  upstream = await startRecordingUpstream();
  gateway = await start();
  ports = await readyPorts(gateway);
  authorization = `Bearer ${await signWithHmac('alice')}`;
});
after(async () => {
  gateway.child.kill('SIGKILL');
  await gateway.exit;
  await upstream.stop();
});

const scopes = { read: 'messages:read', write: 'messages:write' };
const routes = [
  { name: 'kept', path: '/kept', upstream: 'web', cache: true, scopes },
  { name: 'limited', path: '/limited', upstream: 'web', rate: { perSecond: 1, burst: 20 }, scopes },
  { name: 'web', path: '/web/**', upstream: 'web', webSockets: true, scopes },
];

function start(): Promise<GatewayProcess> {
  return startWorkers(2, {
    ...longDrain,
    GRAPEVINE_GATEWAY__UPSTREAMS__WEB: JSON.stringify([upstream.url]),
    GRAPEVINE_GATEWAY__ROUTES: JSON.stringify(routes),
  });
}

/** Sends a request on a new connection, for which the kernel chooses a worker. */
function ask(path = '/web/x', method = 'GET'): Promise<{ readonly status: number; readonly body: string }> {
  return new Promise((resolve, reject) => {
    const options = { method, agent: new Agent(), headers: { authorization, connection: 'close' } };
    const outgoing = httpRequest(`http://127.0.0.1:${ports.http}${path}`, options, (response) => {
      let body = '';
      response.on('data', (chunk) => {
        body += String(chunk);
      });
      response.once('end', () => resolve({ status: response.statusCode ?? 0, body }));
      response.once('error', reject);
    });
    outgoing.once('error', reject);
    outgoing.end();
  });
}

async function metric(pattern: RegExp): Promise<number> {
  const text = await (await fetch(`http://127.0.0.1:${ports.admin}/metrics`)).text();
  return Number(pattern.exec(text)?.[1] ?? Number.NaN);
}

const requestCount = /grapevine_gateway_request_seconds_count\{[^}]*route="web"[^}]*\} (\d+)/;
const workerCount = /^grapevine_gateway_workers\{[^}]*\} (\d+)/m;

test('two workers share the port, and operators see them as one', async () => {
  for (let count = 0; count < 10; count++) assert.equal((await ask()).status, 200);
  assert.equal(await metric(workerCount), 2);
  await until('all requests are counted', async () => (await metric(requestCount)) === 10, patientMs);
  const response = await (await fetch(`http://127.0.0.1:${ports.admin}/upstreams`)).json();
  const [web] = (response as { upstreams: { name: string; instances: { window: { requests: number } }[] }[] })
    .upstreams;
  assert.equal(web?.name, 'web');
  assert.equal(web?.instances[0]?.window.requests, 10);
});

test('the metrics of all workers have no series twice', async () => {
  const text = await (await fetch(`http://127.0.0.1:${ports.admin}/metrics`)).text();
  const repeated = text.match(/^\w+\{.*\}/gm).filter((series, i, all) => all.indexOf(series) < i);
  assert.deepEqual(repeated, []);
});

test('all workers share one rate', async () => {
  const [burst, startedMs] = [20, performance.now()];
  const found = await Promise.all(Array.from({ length: 3 * burst }, () => ask('/limited')));
  // One per second is restored meanwhile, and a little of the burst. Two workers counting separately would allow twice
  // as many.
  const refilled = 2 * Math.ceil((performance.now() - startedMs) / 1_000);
  const allowed = found.filter(({ status }) => status === 200).length;
  assert.ok(
    allowed >= burst && allowed <= burst + refilled,
    `${allowed} passed; ${burst} may, and ${refilled} in time`,
  );
  assert.ok(found.every(({ status }) => status === 200 || status === 429));
});

test('each worker stores its own response, and a write or a purge removes them all', async () => {
  const begun = upstream.started();
  upstream.respondWith((_request, response) => {
    response.writeHead(200, { 'cache-control': 'public, max-age=600' }).end('kept');
  });
  const admin = `http://127.0.0.1:${ports.admin}/cache`;
  const entries = async (): Promise<number> =>
    ((await (await fetch(admin)).json()) as { readonly entries: number }).entries;
  // The kernel chooses the worker of each connection.
  const readThroughBoth = async (): Promise<boolean> => {
    assert.deepEqual(await ask('/kept'), { status: 200, body: 'kept' });
    return (await entries()) === 2;
  };
  await until('both workers have it', readThroughBoth, patientMs);
  for (let count = 0; count < 20; count++) assert.deepEqual(await ask('/kept'), { status: 200, body: 'kept' });
  assert.equal(upstream.started(), begun + 2);
  assert.equal((await ask('/kept', 'DELETE')).status, 200);
  await until('both workers have removed it', async () => (await entries()) === 0, patientMs);
  await until('both workers have it again', readThroughBoth, patientMs);
  const purged = await fetch(`${admin}/purge?url=/kept`, { method: 'POST' });
  assert.deepEqual(await purged.json(), { purged: 2 });
  assert.equal(await entries(), 0);
});

test('the counts of workers that have ended remain, killed or not', async () => {
  for (const signal of ['SIGKILL', 'SIGTERM'] as const) {
    const counted = await metric(requestCount);
    for (let count = 0; count < 8; count++) assert.equal((await ask()).status, 200);
    // A killed worker's metrics since its last report are lost.
    if (signal === 'SIGKILL') {
      await until('all are counted', async () => (await metric(requestCount)) === counted + 8, patientMs);
    }
    const [victim = assert.fail()] = workerPids(gateway);
    process.kill(victim, signal);
    await until('it is gone', () => !isAlive(victim), patientMs);
    assert.equal(await metric(requestCount), counted + 8);
    await until('there are two again', async () => (await metric(workerCount)) === 2, patientMs);
    assert.equal(await metric(requestCount), counted + 8);
  }
});

test('a worker that dies is replaced, while the other one continues', async () => {
  const before = workerPids(gateway);
  assert.equal(before.length, 2);
  const victim = before[0] ?? assert.fail();
  process.kill(victim, 'SIGKILL');
  // Connections that the kernel had assigned to it are reset; all later ones go to the other worker.
  await until('it is gone', () => !isAlive(victim), patientMs);
  for (let count = 0; count < 10; count++) assert.equal((await ask()).status, 200);
  await until('there are two again', async () => (await metric(workerCount)) === 2, patientMs);
  assert.ok(!workerPids(gateway).includes(victim));
  for (let count = 0; count < 4; count++) assert.equal((await ask()).status, 200);
});

test('workers do not outlive a primary that was killed', async () => {
  const other = await start();
  await readyPorts(other);
  const pids = workerPids(other);
  assert.equal(pids.length, 2);
  other.child.kill('SIGKILL');
  await other.exit;
  await until('they are gone', () => pids.every((pid) => !isAlive(pid)), patientMs);
});

test('an error that prevents workers from starting is one line and exit code 1', async () => {
  const holder = createServer();
  await new Promise<void>((resolve) => {
    holder.listen(0, '127.0.0.1', resolve);
  });
  const { port } = holder.address() as AddressInfo;
  const failures = [
    [{ GRAPEVINE_GATEWAY__PORT: String(port) }, /^gateway: Port [^\n]*PORT_TAKEN[^\n]*\n$/],
    [{ GRAPEVINE_GATEWAY__ADMIN_PORT: String(port) }, /^gateway: Port [^\n]*PORT_TAKEN[^\n]*\n$/],
    [{ GRAPEVINE_GATEWAY__AUTH__JWKS_FILE: '/absent' }, /^gateway: [^\n]*\/absent[^\n]*CONFIG_INVALID[^\n]*\n$/],
  ] as const;
  await Promise.all(
    failures.map(async ([environment, line]) => {
      const other = await startWorkers(2, environment);
      assert.equal((await other.exit).code, 1);
      assert.match(other.errors(), line);
    }),
  );
  holder.close();
});

test('on SIGTERM every request in flight gets its response, streams get a close message, and the exit code is 0', async () => {
  const begun = upstream.started();
  const { promise: released, resolve: release } = Promise.withResolvers<void>();
  upstream.respondWith((request, response) => {
    if (request.url === '/web/events') response.writeHead(200, { 'content-type': 'text/event-stream' }).flushHeaders();
    else void released.then(() => response.end('whole'));
  });
  upstream.upgradeWith(echoWebSocket);
  const waiting = Array.from({ length: 40 }, () => ask('/web/slow'));
  await until('all are in flight', () => upstream.started() === begun + 40, patientMs);
  const streams = await Promise.all(
    Array.from({ length: 4 }, () => fetch(`http://127.0.0.1:${ports.http}/web/events`, { headers: { authorization } })),
  );
  // Node's WebSocket accepts headers, but its type is that of the browser's.
  const options = { headers: { authorization } } as unknown as string[];
  const sockets = Array.from({ length: 4 }, () => new WebSocket(`ws://127.0.0.1:${ports.http}/web/graphql`, options));
  await Promise.all(sockets.map((socket) => once(socket, 'open')));
  const closes = sockets.map((socket) => once(socket, 'close') as Promise<[CloseEvent]>);

  gateway.child.kill('SIGTERM');
  for (const stream of streams) assert.equal(await stream.text(), ': the server goes away\n\n');
  for (const close of closes) assert.equal((await close)[0].code, 1001);
  // A request would wait with the others if it came before both workers have stopped listening.
  await until('no new connections are taken', () => refusesConnections(ports.http), patientMs);
  assert.equal((await fetch(`http://127.0.0.1:${ports.admin}/readyz`)).status, 503);
  release();
  for (const response of await Promise.all(waiting)) assert.deepEqual(response, { status: 200, body: 'whole' });
  assert.deepEqual(await gateway.exit, { code: 0, signal: null });
  assert.equal(gateway.errors(), '');
});
