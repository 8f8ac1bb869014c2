import assert from 'node:assert/strict';
import { once } from 'node:events';
import { PassThrough } from 'node:stream';
import { after, before, test } from 'node:test';
import { setTimeout as pause } from 'node:timers/promises';
import { createClient } from '@connectrpc/connect';
import { timeLeftHeader } from '@grapevine/shared/contracts/headers.ts';
import { scopes } from '@grapevine/shared/contracts/scopes.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { Outcome, Queues, SettlementResult } from '../generated/grapevine/v1/queues_pb.ts';
import { type ServiceUnderTest, startServiceUnderTest } from '../service.fixture.ts';
import { work } from './work.ts';

let service: ServiceUnderTest;
before(async () => {
  service = await startServiceUnderTest();
});
after(() => service.stop());

test("a stream settles jobs after the gateway's deadline for its begin, and delivers the next ones with it", async () => {
  for (const body of ['a', 'b']) await service.messages().publish({ message: { topic: 'jobs', body } });
  const requests = new PassThrough({ objectMode: true });
  requests.write({ group: 'jobs', credits: 1 });
  const headers = { [timeLeftHeader]: '1000' };
  const lateMs = performance.now() + 1_000;
  const seen = [];
  const open = [];
  for await (const { job, settled } of createClient(Queues, service.transport('gRPC')).work(requests, { headers })) {
    if (job !== undefined) {
      seen.push(job.message?.body);
      open.push({ receipt: job.receipt });
    }
    for (const { result } of settled) assert.equal(result, SettlementResult.SETTLED);
    // Heartbeats arrive meanwhile.
    if (open.length === 0 || performance.now() < lateMs) continue;
    requests.write({ settlements: open.splice(0), credits: 1 });
    if (seen.length === 2) requests.end();
  }
  assert.deepEqual(seen, ['a', 'b']);
});

test('jobs that end at the same time are settled together', async () => {
  const count = 50;
  for (let i = 0; i < count; i++) await service.messages().publish({ message: { topic: 'short', body: `${i}` } });
  const requests = new PassThrough({ objectMode: true });
  requests.write({ group: 'short', credits: count });
  const receipts: string[] = [];
  const settled: number[] = [];
  for await (const response of createClient(Queues, service.transport('gRPC')).work(requests)) {
    if (response.job !== undefined) receipts.push(response.job.receipt);
    if (receipts.length === count)
      for (const receipt of receipts.splice(0)) requests.write({ settlements: [{ receipt }] });
    if (response.settled.length > 0) settled.push(response.settled.length);
    if (settled.reduce((sum, one) => sum + one, 0) === count) requests.end();
  }
  assert.ok(settled.length < count / 2, `${settled.length} calls`);
});

test('a long reason is shortened, and does not prevent other settlements', async () => {
  for (const body of ['a', 'b']) await service.messages().publish({ message: { topic: 'long', body } });
  const queues = createClient(Queues, service.transport('gRPC'));
  const { jobs } = await queues.lease({ group: 'long', count: 2, waitMs: 20_000 });
  const [failed = assert.fail('no job'), done = assert.fail('one job')] = jobs.map(({ receipt }) => receipt);
  const reason = `${'x'.repeat(199)}😀 and more`;
  const settlements = [{ receipt: failed, outcome: Outcome.RETRY, reason, delayMs: 60_000 }, { receipt: done }];
  const { results } = await queues.settle({ group: 'long', settlements });
  assert.deepEqual(results, [SettlementResult.SETTLED, SettlementResult.SETTLED]);
  const { unsettled } = await queues.inspect({ group: 'long' });
  assert.deepEqual(
    unsettled.map((message) => message.reason),
    [`${'x'.repeat(199)}\uFFFD`],
  );
});

test('an unknown outcome is rejected, instead of settling the job as done', async () => {
  await service.messages().publish({ message: { topic: 'odd', body: 'x' } });
  const queues = createClient(Queues, service.transport('gRPC'));
  const { jobs } = await queues.lease({ group: 'odd' });
  const settlements = jobs.map(({ receipt }) => ({ receipt, outcome: 9 }));
  await assert.rejects(queues.settle({ group: 'odd', settlements }), /outcome: found 9, expected/);
  assert.equal((await queues.inspect({ group: 'odd' })).depth, 1n);
});

test('a worker that waits for jobs gets none when the service stops', { timeout: 15_000 }, async (t) => {
  const stopping = await startServiceUnderTest(1);
  t.after(() => stopping.stop());
  const waiting = Promise.withResolvers<void>();
  // Like a node without jobs.
  t.mock.method(stopping.client, 'call', async ({ signal }) => {
    waiting.resolve();
    await once(signal, 'abort');
    throw signal.reason;
  });
  const response = createClient(Queues, stopping.transport()).lease({ group: 'empty', waitMs: 25_000 });
  await waiting.promise;
  stopping.close();
  assert.deepEqual((await response).jobs, []);
});

test('a stream ends as soon as the service stops, also without credits', { timeout: 15_000 }, async (t) => {
  const stopping = await startServiceUnderTest(1);
  t.after(() => stopping.stop());
  const requests = new PassThrough({ objectMode: true });
  requests.write({ group: 'idle' });
  const read = async () => {
    for await (const _ of createClient(Queues, stopping.transport('gRPC')).work(requests)) stopping.close();
  };
  await assert.rejects(read(), /This instance is stopping/);
});

const ends = {
  'the client ends its stream': async (queues, whenLeased) => {
    const requests = new PassThrough({ objectMode: true });
    requests.write({ group: 'left', credits: 2 });
    void whenLeased.then(() => requests.end());
    for await (const { job } of queues.work(requests)) assert.equal(job, undefined);
  },
  'the client cancels its call': async (queues, whenLeased) => {
    const cancel = new AbortController();
    void whenLeased.then(() => cancel.abort());
    await assert.rejects(queues.lease({ group: 'left', count: 2 }, { signal: cancel.signal }), /aborted/);
  },
  'the service stops': async (queues, whenLeased, stop) => {
    void whenLeased.then(stop);
    assert.deepEqual((await queues.lease({ group: 'left', count: 2 })).jobs, []);
  },
};
for (const [end, run] of Object.entries(ends)) {
  test(`jobs on their way are handed back if ${end}`, async (t) => {
    const own = await startServiceUnderTest(1);
    t.after(() => own.stop());
    for (const body of ['a', 'b']) await own.messages().publish({ message: { topic: 'left', body } });
    const leased = Promise.withResolvers<void>();
    // Beforehand, because the service waits only a second for a response, and a busy machine can use that up.
    const worker = { identity: { subject: 'ada', scopes } };
    const response = await own.client.call(worker, 'lease', { group: 'left', count: 2, waitMs: 20_000 });
    assert.equal(response.jobs.length, 2);
    // The node has granted the jobs, and its response is slow.
    const call = own.client.call.bind(own.client);
    t.mock.method(own.client, 'call', async (caller, operation, request) => {
      if (operation !== 'lease') return call(caller, operation, request);
      leased.resolve();
      await pause(200, undefined, { signal: caller.signal });
      return response;
    });
    const queues = createClient(Queues, own.transport('gRPC'));
    await run(queues, leased.promise, () => own.close());
    await until('no job is in flight', async () => (await queues.inspect({ group: 'left' })).inFlight === 0);
  });
}

test('jobs that a failed stream has not sent yet are handed back', async () => {
  for (const body of ['a', 'b', 'c']) await service.messages().publish({ message: { topic: 'cut', body } });
  const caller = { identity: { subject: 'ada', scopes } };
  const ports = {
    cluster: service.client,
    clock: systemClock,
    closing: new AbortController().signal,
    heartbeatMs: 100,
  };
  const requests = new PassThrough({ objectMode: true });
  requests.write({ group: 'cut', credits: 3, settlements: [], progress: [] });
  const responses = work(ports, caller, requests);
  await until('a job arrives', async () => (await responses.next()).value.job);
  await responses.return();
  const inFlight = async () => (await service.client.call(caller, 'inspectGroup', { group: 'cut', limit: 1 })).inFlight;
  await until('only that job is in flight', async () => (await inFlight()) === 1, 10_000);
});

test('a job that comes with a confirmation is handed back if the worker has left meanwhile', async (t) => {
  for (const body of ['a', 'b']) await service.messages().publish({ message: { topic: 'gone', body } });
  const leave = new AbortController();
  const call = service.client.call.bind(service.client);
  t.mock.method(service.client, 'call', async (caller, operation, request) => {
    const response = await call(caller, operation, request);
    if (operation !== 'work') return response;
    // The node has leased the second job, and its response is on its way.
    leave.abort();
    caller.signal?.throwIfAborted();
    return response;
  });
  const worker = { identity: { subject: 'ada', scopes }, signal: leave.signal };
  const requests = new PassThrough({ objectMode: true });
  requests.write({ group: 'gone', credits: 1, settlements: [], progress: [] });
  const ports = {
    cluster: service.client,
    clock: systemClock,
    closing: new AbortController().signal,
    heartbeatMs: 100,
  };
  for await (const { job } of work(ports, worker, requests)) {
    if (job)
      requests.write({
        group: '',
        credits: 1,
        settlements: [{ receipt: job.receipt, outcome: Outcome.DONE, reason: '', result: '' }],
        progress: [],
      });
  }
  const { depth, inFlight } = await createClient(Queues, service.transport('gRPC')).inspect({ group: 'gone' });
  assert.deepEqual([depth, inFlight], [1n, 0]);
});
