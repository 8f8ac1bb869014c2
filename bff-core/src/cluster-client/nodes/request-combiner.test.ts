import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as eventLoopRound } from 'node:timers/promises';
import { identityHeader } from '@grapevine/shared/contracts/headers.ts';
import { publishBatchSchema } from '@grapevine/shared/contracts/messages/publish-batch.ts';
import { workBatchSchema } from '@grapevine/shared/contracts/queues/work-batch.ts';
import { requestIdHeader } from '@grapevine/shared/http/problem-handler.ts';
import type { ChannelRequest, ChannelResponse } from '@grapevine/shared/node-calls/json-call.ts';
import { NodeFailure } from '@grapevine/shared/node-calls/node-failure.ts';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { traceparentHeader } from '@grapevine/shared/telemetry/tracing/traceparent.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { publishes, RequestCombiner, works } from './request-combiner.ts';

interface Sent {
  readonly request: ChannelRequest;
  readonly respond: (response: ChannelResponse) => void;
  readonly fail: (reason: unknown) => void;
}

function openQueue(lingerMs = 5, isFull = () => false): { queue: RequestCombiner; sent: Sent[]; clock: ManualClock } {
  const sent: Sent[] = [];
  const clock = new ManualClock();
  const send = (request: ChannelRequest): Promise<ChannelResponse> =>
    new Promise((respond, fail) => sent.push({ request, respond, fail }));
  return { queue: new RequestCombiner({ send, isFull }, clock, publishes(lingerMs)), sent, clock };
}

function publishOf(author: string, more: Partial<ChannelRequest> = {}): ChannelRequest {
  const headers = { [identityHeader]: author, [requestIdHeader]: `of-${author}` };
  return { method: 'POST', path: '/v1/messages', headers, body: `{"by":"${author}"}`, timeoutMs: 60_000, ...more };
}

function nth(sent: readonly Sent[], i: number): Promise<Sent> {
  return until(`request ${i}`, () => sent[i]);
}

/** The response of a node that accepts all publishes of a batch except those of `rejected`. */
function respondTo({ body }: ChannelRequest, rejected?: string): ChannelResponse {
  const batch = publishBatchSchema.parse(JSON.parse(body ?? ''));
  const responses = batch.publishes.map(({ identity }) =>
    identity === rejected ? { status: 503, retryAfter: '1', body: 'full' } : { status: 201, body: identity },
  );
  return { status: 200, headers: {}, body: { responses } };
}

test('publishes of one moment share a request, and each gets its own response', async () => {
  const { queue, sent } = openQueue();
  const responses = ['ann', 'bob', 'cy'].map((author) => queue.request(publishOf(author)));
  const { request, respond } = await nth(sent, 0);
  assert.equal(request.path, '/v1/publishes');
  assert.deepEqual(publishBatchSchema.parse(JSON.parse(request.body ?? '')).publishes[1], {
    identity: 'bob',
    requestId: 'of-bob',
    request: { by: 'bob' },
  });
  respond({ ...respondTo(request, 'bob'), waitedMs: 7 });
  assert.deepEqual(await Promise.all(responses), [
    { status: 201, body: 'ann', headers: { 'retry-after': undefined }, waitedMs: 7 },
    { status: 503, body: 'full', headers: { 'retry-after': '1' }, waitedMs: 7 },
    { status: 201, body: 'cy', headers: { 'retry-after': undefined }, waitedMs: 7 },
  ]);
  assert.equal(sent.length, 1);
});

test('workers of several groups share a request, for at most 100 jobs', async () => {
  const sent: ChannelRequest[] = [];
  const send = async (request: ChannelRequest): Promise<ChannelResponse> => {
    sent.push(request);
    const { works: all } = workBatchSchema.parse(JSON.parse(request.body ?? ''));
    return { status: 200, headers: {}, body: { responses: all.map(({ group }) => ({ status: 200, body: group })) } };
  };
  const queue = new RequestCombiner({ send, isFull: () => false }, new ManualClock(), works);
  const groups = Array.from({ length: 102 }, (_, i) => `group-${i}`);
  const responses = groups.map((workGroup) => {
    return queue.request(publishOf('ann', { path: `/v1/queues/${workGroup}/work`, workGroup }));
  });
  assert.deepEqual(
    (await Promise.all(responses)).map(({ body }) => body),
    groups,
  );
  assert.deepEqual(
    sent.map(({ path }) => path),
    ['/v1/works', '/v1/works'],
  );
});

test('the next request of a worker does not wait for the others', async () => {
  const sent: string[] = [];
  const send = async ({ path }: ChannelRequest): Promise<ChannelResponse> => {
    sent.push(path);
    return { status: 200, headers: {}, body: { responses: [1, 2].map(() => ({ status: 200, body: {} })) } };
  };
  const queue = new RequestCombiner({ send, isFull: () => false }, new ManualClock(), works);
  const request = publishOf('ann', { path: '/v1/queues/jobs/work', workGroup: 'jobs' });
  await Promise.all([queue.request(request), queue.request(request)]);
  await queue.request(request);
  assert.deepEqual(sent, ['/v1/works', '/v1/works']);
});

test('a single publish is a batch of one, which ends when its caller disconnects', async () => {
  const { queue, sent } = openQueue();
  const { signal } = new AbortController();
  const response = queue.request(publishOf('ann', { signal }));
  const { request, respond } = await nth(sent, 0);
  assert.deepEqual([request.path, request.signal], ['/v1/publishes', signal]);
  respond(respondTo(request));
  assert.equal((await response).body, 'ann');
});

test('publishes that arrive while a request is in progress are sent together', async () => {
  const { queue, sent } = openQueue();
  const early = queue.request(publishOf('ann'));
  const first = await nth(sent, 0);
  const late = [queue.request(publishOf('bob')), queue.request(publishOf('cy'))];
  first.respond(respondTo(first.request));
  await early;
  await eventLoopRound();
  late.push(queue.request(publishOf('ann')));
  const second = await nth(sent, 1);
  second.respond(respondTo(second.request));
  const responses = await Promise.all([early, ...late]);
  assert.deepEqual(
    responses.map(({ body }) => body),
    ['ann', 'bob', 'cy', 'ann'],
  );
  assert.equal(sent.length, 2);
});

test('after a shared request, the next one waits until it is as large, but only briefly', async () => {
  const { queue, sent, clock } = openQueue();
  const send = async (...authors: string[]): Promise<void> => {
    for (const author of authors) void queue.request(publishOf(author));
    await eventLoopRound();
  };
  const respond = async (): Promise<void> => {
    const last = sent.at(-1);
    last?.respond(respondTo(last.request));
    await eventLoopRound();
  };
  await send('ann', 'bob');
  await respond();
  await send('ann');
  assert.equal(sent.length, 1);
  await send('bob');
  assert.equal(sent.length, 2);
  await respond();
  await send('ann');
  assert.equal(sent.length, 2);
  clock.advance(5);
  assert.equal(sent.length, 3);
  await respond();
  await send('ann');
  assert.equal(sent.length, 4, 'a single publish does not wait after another one');
  await respond();
});

test('a node that does not respond delays later publishes only briefly', async () => {
  const { queue, sent, clock } = openQueue();
  const responses: Promise<ChannelResponse>[] = [];
  for (const i of [0, 1, 2, 3]) {
    responses.push(queue.request(publishOf('ann')));
    clock.advance(5);
    await nth(sent, i);
  }
  for (const { request, respond } of sent) respond(respondTo(request));
  await Promise.all(responses);
});

/**
 * Runs a combiner for a second of simulated time, at a node that responds after 3 ms. `arrivals` returns how many
 * independent callers publish in a millisecond; each of `loops` callers publishes again 1 to `loops` ms after its
 * response.
 */
async function simulate(lingerMs: number, { arrivals = (_ms: number) => 0, loops = 0 }) {
  const clock = new ManualClock();
  const [sizes, waitsMs] = [[], []];
  const send = (request: ChannelRequest): Promise<ChannelResponse> => {
    const batch = JSON.parse(request.body).publishes;
    sizes.push(batch.length);
    for (const { identity } of batch) waitsMs.push(clock.monotonicMs() - Number(identity));
    return new Promise((respond) => clock.setTimer(() => respond(respondTo(request)), 3));
  };
  const queue = new RequestCombiner({ send, isFull: () => false }, clock, publishes(lingerMs));
  const publish = () => queue.request(publishOf(String(clock.monotonicMs())));
  const loop = (pauseMs: number) => void publish().then(() => clock.setTimer(() => loop(pauseMs), pauseMs));
  for (let i = 1; i <= loops; i++) clock.setTimer(() => loop(i), i);
  for (let ms = 0; ms < 1_000; ms++) {
    for (let i = arrivals(ms); i > 0; i--) void publish();
    await eventLoopRound();
    await eventLoopRound();
    clock.advance(1);
  }
  return { sizes, waitsMs };
}

test('publishes of independent callers gather, and none waits longer than lingerMs', async () => {
  for (const lingerMs of [10, 25, 50]) {
    const random = new SeededRandom(lingerMs);
    const { sizes, waitsMs } = await simulate(lingerMs, { arrivals: () => (random.below(5) === 0 ? 1 : 0) });
    assert.ok(sizes.length < 1_500 / lingerMs, `found ${sizes.length} requests with ${lingerMs} ms`);
    assert.equal(Math.max(...waitsMs), lingerMs);
  }
});

test('a caller that awaits each response never waits for others', async () => {
  const { waitsMs } = await simulate(25, { loops: 1 });
  assert.ok(waitsMs.length >= 240, `found ${waitsMs.length} publishes`);
  assert.equal(Math.max(...waitsMs), 0);
});

test('callers that await their responses share each request, which waits only for the last of them', async () => {
  const { sizes, waitsMs } = await simulate(25, { loops: 4 });
  assert.deepEqual(new Set(sizes.slice(5)), new Set([4]));
  assert.equal(Math.max(...waitsMs.slice(20)), 3);
});

test('the first publish after a pause does not wait', async () => {
  const { waitsMs } = await simulate(10, { arrivals: (ms) => (ms < 100 || ms % 100 === 50 ? 1 : 0) });
  assert.deepEqual(waitsMs.slice(100), Array(9).fill(0));
});

test('with a lingerMs of 0, no publish waits', async () => {
  const { waitsMs } = await simulate(0, { arrivals: () => 1 });
  assert.deepEqual(waitsMs, Array(1_000).fill(0));
});

test('a full request does not wait for one in progress', async () => {
  const { waitsMs } = await simulate(25, { arrivals: (ms) => [1, 300][ms] ?? 0 });
  assert.deepEqual(waitsMs, Array(301).fill(0));
});

test('a single publish after a large request is sent immediately once that wait has passed', async () => {
  const { queue, sent, clock } = openQueue();
  const many = Array.from({ length: 100 }, () => queue.request(publishOf('ann')));
  const first = await nth(sent, 0);
  first.respond(respondTo(first.request));
  await Promise.all(many);
  await eventLoopRound();
  clock.advance(15);
  const single = queue.request(publishOf('bob'));
  const second = await nth(sent, 1);
  second.respond(respondTo(second.request));
  assert.equal((await single).body, 'bob');
});

test('a failed request fails all of its publishes, and an error of the whole request is the response to each', async () => {
  const { queue, sent } = openQueue();
  const failed = [queue.request(publishOf('ann')), queue.request(publishOf('bob'))];
  const failure = new NodeFailure('broken', 'the connection was lost');
  (await nth(sent, 0)).fail(failure);
  for (const one of failed) await assert.rejects(one, failure);
  const rejected = [queue.request(publishOf('ann')), queue.request(publishOf('bob'))];
  const overloaded = { status: 503, headers: { 'retry-after': '1' }, body: {} };
  (await nth(sent, 1)).respond(overloaded);
  assert.deepEqual(await Promise.all(rejected), [overloaded, overloaded]);
});

test('a publish ends at its own timeout and when its caller disconnects', async () => {
  const { queue, sent, clock } = openQueue();
  const disconnected = new AbortController();
  const patient = queue.request(publishOf('ann'));
  const short = assert.rejects(queue.request(publishOf('bob', { timeoutMs: 1 })), { kind: 'timeout' });
  const aborted = assert.rejects(queue.request(publishOf('cy', { signal: disconnected.signal })), /gone/);
  const { request, respond } = await nth(sent, 0);
  clock.advance(1);
  disconnected.abort(new Error('gone'));
  await Promise.all([short, aborted]);
  respond(respondTo(request));
  assert.equal((await patient).body, 'ann');
});

test('a request has at most 1 MiB, which every node accepts', async () => {
  const { queue, sent, clock } = openQueue();
  const long = 'ß'.repeat(7_000);
  // The longest identities belong to callers with permissions for many topics.
  const requests = Array.from({ length: 100 }, () => publishOf(long));
  const responses = Promise.all(requests.map((publish) => queue.request(publish)));
  for (let i = 0, received = 0; received < requests.length; i++) {
    const { request, respond } = await nth(sent, i);
    assert.ok(Buffer.byteLength(request.body ?? '') <= 1024 * 1024);
    const response = respondTo(request);
    received += (response.body as { responses: unknown[] }).responses.length;
    respond(response);
    clock.advance(5);
  }
  await responses;
});

test('a publish that is too long for a request with others is sent by itself', async () => {
  const { queue, sent } = openQueue();
  const body = `"${'m'.repeat(200_000)}"`;
  const responses = [queue.request(publishOf('ann', { body })), queue.request(publishOf('bob', { body }))];
  for (const i of [0, 1]) {
    const { request, respond } = await nth(sent, i);
    respond(respondTo(request));
  }
  assert.deepEqual(
    (await Promise.all(responses)).map(({ body }) => body),
    ['ann', 'bob'],
  );
});

test('a request in a sampled trace is sent by itself, so that the trace contains the node', async () => {
  const { queue, sent } = openQueue();
  const ids = '0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331';
  const traced = (flags: string): ChannelRequest => {
    const publish = publishOf('ann');
    return { ...publish, headers: { ...publish.headers, [traceparentHeader]: `00-${ids}-${flags}` } };
  };
  const responses = ['01', '00', '00'].map((flags) => queue.request(traced(flags)));
  const [alone, batch] = [await nth(sent, 0), await nth(sent, 1)];
  assert.equal(alone.request.headers[traceparentHeader], `00-${ids}-01`);
  assert.deepEqual(
    sent.map(({ request }) => JSON.parse(request.body).publishes.length),
    [1, 2],
  );
  alone.respond(respondTo(alone.request));
  batch.respond(respondTo(batch.request));
  await Promise.all(responses);
});

test('at a node with a backlog, the busiest principal shares no batch with the others', async () => {
  const { queue, sent, clock } = openQueue();
  const principals = ['eve', 'ann', 'eve', 'eve', 'bob', 'eve', 'eve', 'eve'];
  for (let round = 0; round <= 16; round++) {
    for (const principal of principals) void queue.request(publishOf(principal, { principal }));
    clock.advance(5);
    await eventLoopRound();
  }
  const described = sent.map(({ request }) => [
    request.principal,
    request.isMixed,
    JSON.parse(request.body).publishes.length,
  ]);
  assert.deepEqual(described.slice(15), [
    ['eve', true, 8],
    ['eve', false, 6],
    ['ann', true, 2],
  ]);
});

test('nor does it when few batches are in progress, but the next one would wait for a place', async () => {
  const { queue, sent, clock } = openQueue(5, () => true);
  for (const principal of ['eve', 'eve', 'eve', 'eve', 'ann']) void queue.request(publishOf(principal, { principal }));
  clock.advance(5);
  await eventLoopRound();
  assert.deepEqual(
    sent.map(({ request }) => [request.principal, request.isMixed]),
    [
      ['eve', false],
      ['ann', false],
    ],
  );
});

test('a principal that sends much at once shares no batch with the others, even at an idle node', async () => {
  const { queue, sent } = openQueue();
  void queue.request(publishOf('ann', { principal: 'ann' }));
  void queue.request(publishOf('eve', { principal: 'eve', body: JSON.stringify({ text: 'x'.repeat(70_000) }) }));
  void queue.request(publishOf('bob', { principal: 'bob' }));
  await nth(sent, 0);
  assert.deepEqual(
    sent.map(({ request }) => [request.principal, request.isMixed]),
    [
      ['eve', false],
      ['ann', true],
    ],
  );
});
