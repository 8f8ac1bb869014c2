/** Endpoints with a work queue in memory and real receivers. Time is simulated, except for the receivers. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { after, mock, test } from 'node:test';
import { GrapevineError } from '@grapevine/client/connect.ts';
import { loadConfig } from '@grapevine/shared/config/load.ts';
import { TargetRules } from '@grapevine/shared/http/target-rules.ts';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { lastingPort } from '@grapevine/test/fixtures/lasting-port.ts';
import { timeBreakersBy } from '@grapevine/test/fixtures/library-timers.ts';
import { recordingLog } from '@grapevine/test/fixtures/recording-log.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { Registry } from '@prometheus-io/client';
import { Webhook } from 'standardwebhooks';
import { DeliveryMetrics } from './delivery-metrics.ts';
import { Endpoint } from './endpoint.ts';
import { MemoryQueue } from './memory-queue.fixture.ts';
import { Receiver } from './receiver.ts';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());

const secretOf = (byte: number) => `whsec_${Buffer.alloc(32, byte).toString('base64')}`;
const hourMs = 3_600_000;

async function startReceiver(respond: RequestListener, port = 0) {
  const server = createServer(respond).listen(port, '127.0.0.1');
  resources.defer(() => void server.close().closeAllConnections());
  await once(server, 'listening');
  return { server, port: (server.address() as AddressInfo).port };
}

/** An endpoint that sends to a port of this machine. Its pauses end as soon as `mayContinue` resolves. */
function startEndpoint(
  port: number,
  options: object = {},
  mayContinue = Promise.resolve(),
  queue = new MemoryQueue(new ManualClock(Date.now())),
) {
  const endpoint = { url: `http://127.0.0.1:${port}/hook`, topics: ['orders/eu'], secrets: [secretOf(1)], ...options };
  const environment = { GRAPEVINE_WEBHOOKS__ENDPOINTS__TEST: JSON.stringify(endpoint) };
  const config = loadConfig({ environment }).webhooks.endpoints['test'];
  assert.ok(config !== undefined);
  const { clock } = queue;
  mock.restoreAll();
  timeBreakersBy(clock, { mock });
  const { log, lines } = recordingLog();
  const registry = new Registry();
  const started = new Endpoint('test', config, {
    queue,
    receiver: new Receiver({ config, rules: new TargetRules(['127.0.0.1']) }),
    clock,
    random: new SeededRandom(1),
    metrics: new DeliveryMetrics(registry),
    logger: log,
    pause: async (ms) => {
      await mayContinue;
      clock.advance(ms);
    },
  });
  resources.defer(() => started.stop());
  return { endpoint: started, queue, clock, lines, registry };
}

const headersOf = (request: IncomingMessage) => request.headers as Record<string, string>;

test('the receiver verifies webhooks with either secret, and gets the message unchanged', async () => {
  const seen: unknown[] = [];
  const { port } = await startReceiver(async (request, response) => {
    const body = await buffer(request);
    for (const byte of [1, 2]) new Webhook(secretOf(byte)).verify(body, headersOf(request));
    assert.throws(() => new Webhook(secretOf(3)).verify(body, headersOf(request)), /No matching signature/);
    seen.push([
      body.toString(),
      request.headers['content-type'],
      request.headers['webhook-id'],
      request.headers['user-agent'],
    ]);
    response.writeHead(204).end();
  });
  const { queue, registry } = startEndpoint(port, {
    secrets: [secretOf(1), secretOf(2)],
    headers: { 'User-Agent': 'shop/1' },
  });
  const text = '{"n": 12345678901234567890, "grapes": "Trauben – ブドウ"}';
  const id = queue.publish(text);
  await until('it is settled', () => queue.settled.length === 1);
  assert.deepEqual(seen, [[text, 'application/json', id, 'shop/1']]);
  assert.match(await registry.metrics(), /grapevine_webhook_attempts_total\{endpoint="test",outcome="delivered"\} 1/);
});

test('each run of a repeated message has its own id, because receivers ignore ids that they know', async () => {
  const ids: unknown[] = [];
  const { port } = await startReceiver(async (request, response) => {
    new Webhook(secretOf(1)).verify(await buffer(request), headersOf(request));
    ids.push(request.headers['webhook-id']);
    response.writeHead(204).end();
  });
  const { queue } = startEndpoint(port, { concurrency: 1 });
  const runs = ['2030-01-01T00:00:00.000Z', '2030-01-01T00:00:01.000Z'];
  const [id] = runs.map((run) => queue.publish('"tick"', 'application/json', { 'grapevine-run-at': run }));
  await until('both are settled', () => queue.settled.length === 2);
  assert.deepEqual(ids, [`${id}-1893456000000`, `${id}-1893456001000`]);
});

test('failed webhooks are retried for days, and then become dead letters', async () => {
  const ids = new Set<unknown>();
  const { port } = await startReceiver((request, response) => {
    ids.add(request.headers['webhook-id']);
    response.writeHead(500).end('broken');
  });
  const { queue, lines } = startEndpoint(port);
  queue.publish('"lost"');
  await until('it is given up', () => queue.dead.length === 1);
  assert.equal(ids.size, 1, 'the id stays the same');
  assert.equal(queue.delays.length, 9);
  assert.ok(queue.delays[0] !== undefined && queue.delays[0] <= 5_000);
  assert.ok(queue.delays.reduce((sum, one) => sum + one) > 60 * hourMs);
  assert.match(lines.join('\n'), /"reason":"the response has status 500"/);
});

test('an endpoint can have its own retry schedule, or none', async () => {
  const { port } = await startReceiver((_request, response) => response.writeHead(422).end());
  for (const retryDelaysMs of [[60_000, 1_000], []]) {
    const { queue } = startEndpoint(port, { retryDelaysMs });
    queue.publish('"refused"');
    await until('it is given up', () => queue.dead.length === 1);
    assert.equal(queue.delays.length, retryDelaysMs.length);
    assert.ok(retryDelaysMs.every((ms, i) => queue.delays[i] <= ms && queue.delays[i] >= 0.8 * ms));
  }
});

test('redirects are failures', async () => {
  const paths: unknown[] = [];
  const { port } = await startReceiver((request, response) => {
    paths.push(request.url);
    response.writeHead(paths.length === 1 ? 307 : 200, { location: '/elsewhere' }).end();
  });
  const { queue, lines } = startEndpoint(port);
  queue.publish('"moved"');
  await until('it is settled', () => queue.settled.length === 1);
  assert.deepEqual(paths, ['/hook', '/hook']);
  assert.match(lines.join('\n'), /status 307, a redirect to http:\/\/127\.0\.0\.1:\d+ that is not followed/);
});

test('a message that gets 410 waits for the endpoint, also in its last attempt', async () => {
  const { port } = await startReceiver((_request, response) => response.writeHead(410).end());
  const { queue, endpoint } = startEndpoint(port, { retryDelaysMs: [] });
  queue.publish('1');
  await until('the endpoint is paused', async () => (await endpoint.report()).state === 'paused');
  await endpoint.stop();
  assert.deepEqual([queue.dead, queue.backlog], [[], ['1']]);
});

test('a receiver that responds with 410 gets no more webhooks until an operator lets the endpoint continue', async () => {
  const statuses = [200, 410, 200, 200];
  const { port } = await startReceiver((_request, response) => response.writeHead(statuses.shift() ?? 500).end());
  const { queue, endpoint, lines } = startEndpoint(port, { concurrency: 1 });
  queue.publish('1');
  await until('the first is settled', () => queue.settled.length === 1);
  queue.publish('2');
  await until('the endpoint is paused', async () => (await endpoint.report()).state === 'paused');
  queue.publish('3');
  await endpoint.stop();
  assert.deepEqual([queue.settled, queue.backlog.toSorted()], [['1'], ['2', '3']]);
  assert.match(lines.join('\n'), /"level":"error".*wants no more webhooks \(410\)/);

  const { queue: same } = startEndpoint(port, {}, undefined, queue);
  assert.equal((await same.inspect()).paused, true, 'a restart changes nothing');
  await queue.define({ paused: false });
  await until('the backlog is settled', () => queue.settled.length === 3);
});

test('Retry-After delays all webhooks of an endpoint, by an hour at most', async () => {
  const times: number[] = [];
  const asked = ['1800', '7200'];
  const { port } = await startReceiver((_request, response) => {
    times.push(clock.monotonicMs());
    const retryAfter = asked.shift();
    if (retryAfter === undefined) response.writeHead(200).end();
    else response.writeHead(429, { 'retry-after': retryAfter }).end();
  });
  const { queue, clock, lines } = startEndpoint(port, { concurrency: 1 });
  queue.publish('"first"');
  queue.publish('"second"');
  await until('both are settled', () => queue.settled.length === 2);
  assert.deepEqual(times.slice(0, 3), [0, hourMs / 2, 1.5 * hourMs]);
  assert.match(lines.join('\n'), /"reason":"the response has status 429","msg":"webhooks wait/);
});

test('a receiver that hangs delays only its own webhooks', async () => {
  const hanging = await startReceiver(() => {});
  const working = await startReceiver((_request, response) => response.end());
  const slow = startEndpoint(hanging.port, { timeoutMs: 60_000 });
  const fast = startEndpoint(working.port);
  slow.queue.publish('"slow"');
  await once(hanging.server, 'request');
  for (let i = 0; i < 20; i++) fast.queue.publish(`${i}`);
  await until('the others are settled', () => fast.queue.settled.length === 20);
  assert.deepEqual(slow.queue.settled, []);
});

test('a response that does not come in time is a failure', async () => {
  let requests = 0;
  const { port } = await startReceiver((_request, response) => {
    if (++requests > 1) response.end();
  });
  const { queue, lines } = startEndpoint(port, { timeoutMs: 100 });
  queue.publish('"late"');
  await until('it is settled', () => queue.settled.length === 1);
  assert.match(lines.join('\n'), /no response within 100 ms/);
});

test('while a receiver is away, its backlog waits without losing attempts', async () => {
  const port = await lastingPort();
  const { server } = await startReceiver((_request, response) => response.end(), port);
  const isBack = Promise.withResolvers<void>();
  const { queue, endpoint } = startEndpoint(port, {}, isBack.promise);
  queue.publish('"before"');
  await until('the first is settled', () => queue.settled.length === 1);
  server.close();
  server.closeAllConnections();
  for (let i = 0; i < 200; i++) queue.publish(`${i}`);
  await until('the endpoint waits', async () => (await endpoint.report()).state === 'waiting');
  assert.ok(queue.delays.length < 30, `${queue.delays.length} attempts failed`);
  await startReceiver((_request, response) => response.end(), port);
  isBack.resolve();
  await until('everything is settled', () => queue.settled.length === 201);
  assert.equal((await endpoint.report()).state, 'delivering');
});

test('an endpoint whose queue cannot be used reports why, and tries again', async () => {
  const { port } = await startReceiver((_request, response) => response.end());
  const mayContinue = Promise.withResolvers<void>();
  const queue = new MemoryQueue(new ManualClock(Date.now()));
  const { define } = queue;
  queue.define = async () => {
    queue.define = define;
    throw new GrapevineError('FORBIDDEN', 'not your topic');
  };
  const { endpoint, registry } = startEndpoint(port, {}, mayContinue.promise, queue);
  const isFailing = async () => (await registry.metrics()).includes('_failing{endpoint="test"} 1');
  await until('it is reported', isFailing);
  const { state, reason } = await endpoint.report();
  assert.deepEqual([state, reason], ['failed', 'not your topic [FORBIDDEN]']);
  mayContinue.resolve();
  queue.publish('"allowed"');
  await until('the message is settled', () => queue.settled.length === 1);
  assert.deepEqual([(await endpoint.report()).reason, await isFailing()], [undefined, false]);
});

test('an endpoint whose work queue does not respond says so', async () => {
  const { endpoint, queue } = startEndpoint(await lastingPort());
  queue.inspect = () => Promise.reject(new DOMException('aborted', 'TimeoutError'));
  const { state, reason } = await endpoint.report();
  assert.deepEqual([state, reason], ['failed', 'the work queue has not responded within 3 s']);
});

test('a stop waits for open requests', async () => {
  const open = Promise.withResolvers<() => void>();
  const { port } = await startReceiver((_request, response) => open.resolve(() => response.end()));
  const { queue, endpoint } = startEndpoint(port);
  queue.publish('"open"');
  const finish = await open.promise;
  const stopped = endpoint.stop();
  queue.publish('"next"');
  finish();
  await stopped;
  assert.deepEqual([queue.settled, queue.backlog], [['"open"'], ['"next"']]);
});

for (const [status, longestMs] of [
  [400, 0],
  [404, 0],
  [422, 0],
  [500, 150_000],
] as const) {
  test(`messages that always get ${status} do not keep a later one waiting for more than ${longestMs} ms`, async () => {
    const arrived = Promise.withResolvers<number>();
    const { port } = await startReceiver(async (request, response) => {
      const isGood = (await buffer(request)).toString() === 'good';
      if (isGood) arrived.resolve(clock.monotonicMs());
      response.writeHead(isGood ? 204 : status).end();
    });
    const { queue, clock } = startEndpoint(port, { concurrency: 1 });
    for (let i = 0; i < 30; i++) queue.publish(`bad ${i}`);
    queue.publish('good');
    const atMs = await arrived.promise;
    assert.ok(atMs <= longestMs, `it arrived at ${atMs} ms of simulated time`);
  });
}

test('messages that fail once more do not make the endpoint wait', async () => {
  const { port } = await startReceiver((_request, response) => response.writeHead(503).end());
  const { queue, lines } = startEndpoint(port);
  for (let i = 0; i < 4; i++) queue.publish(`${i}`);
  await until('they are given up', () => queue.dead.length === 4);
  assert.doesNotMatch(lines.join('\n'), /webhooks wait/);
});

test('interim responses are skipped', async () => {
  const { port } = await startReceiver((_request, response) => {
    response.writeContinue();
    response.writeProcessing();
    response.end();
  });
  const { queue } = startEndpoint(port);
  queue.publish('"once"');
  await until('the attempt has ended', () => queue.settled.length + queue.delays.length > 0);
  assert.deepEqual(queue.delays, []);
});

test('a receiver that switches protocols has not taken the webhook', async () => {
  const { port } = await startReceiver(({ socket }) => {
    socket.write('HTTP/1.1 101 Switching Protocols\r\nconnection: upgrade\r\nupgrade: other\r\n\r\n');
  });
  const { queue } = startEndpoint(port);
  queue.publish('"refused"');
  await until('it is given up', () => queue.dead.length === 1);
});

test('an endpoint begins at its start even if its group is defined later, and a removed group does not', async () => {
  const queue = new MemoryQueue(new ManualClock(0));
  const times: number[] = [];
  const { work } = queue;
  queue.define = async ({ skipBefore }) => {
    if (times.push(skipBefore.getTime()) === 1) throw new GrapevineError('UNAVAILABLE', 'the gateway is away');
  };
  queue.work = async () => {
    queue.work = work;
    throw new GrapevineError('NO_GROUP', 'the group was removed');
  };
  startEndpoint(await lastingPort(), {}, undefined, queue);
  await until('the group is defined again', () => times.length === 3);
  assert.deepEqual(times, [0, 0, 20_000]);
});

test('the wait for a connection that has the unfinished body of a response does not count as a timeout', async (t) => {
  const { port } = await startReceiver((_request, response) => response.writeHead(200).write('working'));
  const config = { url: `http://127.0.0.1:${port}`, secrets: [], headers: {}, timeoutMs: 60_000, concurrency: 1 };
  const receiver = new Receiver({ config, rules: new TargetRules(['127.0.0.1']) });
  t.after(() => receiver.close());
  const timeouts: AbortController[] = [];
  t.mock.method(AbortSignal, 'timeout', () => timeouts[timeouts.push(new AbortController()) - 1].signal);
  const webhook = { id: 'a', topic: 'a', text: '', contentType: 'text/plain' };
  const send = () => receiver.send(webhook, 0, new AbortController().signal);
  assert.deepEqual(await send(), { kind: 'delivered' });
  const second = send();
  for (const timeout of [...timeouts]) timeout.abort();
  assert.deepEqual(await second, { kind: 'delivered' });
});
