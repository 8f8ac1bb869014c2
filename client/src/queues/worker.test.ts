import assert from 'node:assert/strict';
import { getEventListeners, once } from 'node:events';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { simulateTime } from '@grapevine/test/fixtures/simulated-time.ts';
import { connect } from '../connect.ts';

const message = {
  id: '1',
  topic: 'jobs',
  body: '',
  contentType: 'text/plain',
  headers: {},
  createdAt: '2026-01-01T00:00:00Z',
};
const jobOf = (receipt) => ({ message, receipt, fencingToken: '1', attempt: 1, leaseMs: 30_000 });
/** As the response to a call: none ever comes. */
const stalls = undefined;

/** Starts a worker. `respond` gets the method and how often it was called. */
function workerWith(t, respond, handle, token = 'token', concurrency = 1) {
  t.mock.timers.enable({ apis: ['setTimeout', 'Date'] });
  const calls = { Lease: 0, Extend: 0, Settle: 0 };
  const fetch = (url, { signal }) => {
    const method = url.replace(/^.*\//, '');
    // The client also waits for cancellations, and probes the connection at random times during an outage.
    const body = ['WaitForCancellations', 'graphql'].includes(method) ? stalls : respond(method, ++calls[method]);
    if (body instanceof Response) return Promise.resolve(body);
    if (body !== stalls)
      return Promise.resolve(body).then((json) => Response.json(json, { status: json.status ?? 200 }));
    return new Promise((_resolve, reject) => signal.addEventListener('abort', () => reject(signal.reason)));
  };
  const errors = [];
  const lost = [];
  const onLeaseLost = ({ message }) => lost.push(message);
  const client = connect({
    url: 'http://gateway.invalid',
    token,
    fetch,
    onConnection: (error) => errors.push(error?.message),
  });
  const pass = async (ms) => {
    for (let left = ms; left >= 0; left -= 500) {
      for (let i = 0; i < 5; i++) await turn();
      if (left > 0) t.mock.timers.tick(500);
    }
  };
  return {
    client,
    calls,
    errors,
    pass,
    working: client.queue('jobs').work(handle, { onLeaseLost, concurrency }),
    lost,
  };
}

/** A worker with a job that never ends. */
function workerWithLongJob(t, extend) {
  const jobs = [];
  const respond = (method, call) => (method === 'Lease' ? { jobs: [jobOf('1')] } : extend(call));
  return { jobs, ...workerWith(t, respond, (job) => new Promise(() => jobs.push(job))) };
}

test('a job keeps its lease although some extensions get no response', async (t) => {
  const extendedAtMs = [];
  const { jobs, pass } = workerWithLongJob(t, (call) => {
    if (call <= 2) return stalls;
    extendedAtMs.push(Date.now());
    return { leaseMs: [30_000] };
  });
  await pass(60_000);
  assert.deepEqual([extendedAtMs.slice(0, 3), jobs[0].signal.aborted], [[20_000, 30_000, 40_000], false]);
});

test('the signal of a job is aborted when its lease ends, although an extension still waits', async (t) => {
  const { jobs, errors, pass } = workerWithLongJob(t, () => stalls);
  await pass(29_500);
  assert.equal(jobs[0].signal.aborted, false);
  await pass(500);
  assert.equal(jobs[0].signal.aborted, true);
  await pass(15_000);
  assert.match(errors[0], /No response from .* within 35 s/);
});

/** Starts a worker whose job, with a lease of 30 s, takes `downloadMs` to arrive. Its extensions get no response. */
function workerOnSlowLink(t, downloadMs) {
  const slowBody = () =>
    new ReadableStream({
      start(controller) {
        setTimeout(() => {
          controller.enqueue(Buffer.from(JSON.stringify({ jobs: [jobOf('1')] })));
          controller.close();
        }, downloadMs);
      },
    });
  const jobs = [];
  const respond = (method) => (method === 'Lease' ? new Response(slowBody()) : stalls);
  return { jobs, ...workerWith(t, respond, (job) => new Promise(() => jobs.push(job))) };
}

test('a lease is extended at once if much of it has passed while its job was arriving', async (t) => {
  const { jobs, calls, pass } = workerOnSlowLink(t, 24_000);
  await pass(28_000);
  assert.deepEqual([calls.Extend, jobs[0].signal.aborted], [1, false]);
});

test('a job whose lease has ended on the way gets time to finish, because a late success still counts', async (t) => {
  const { jobs, calls, pass } = workerOnSlowLink(t, 31_000);
  await pass(35_000);
  assert.deepEqual([calls.Extend, jobs[0].signal.aborted], [0, false]);
});

test('a worker takes no further jobs while its settlements are refused', async (t) => {
  let isRefused = true;
  const respond = (method, call) => {
    if (method === 'Lease') return { jobs: [jobOf(`${call}`)] };
    return isRefused ? { status: 429, code: 'RATE_LIMITED', detail: 'Too many.' } : { results: [], leaseMs: [] };
  };
  const { calls, pass } = workerWith(t, respond, () => new Promise((resolve) => setTimeout(resolve, 500)));
  await pass(20_000);
  assert.equal(calls.Lease, 2);
  isRefused = false;
  await pass(20_000);
  assert.ok(calls.Lease > 10, `${calls.Lease} calls`);
});

test('a worker continues while a settlement gets no response', async (t) => {
  const respond = (method, call) => (method === 'Lease' ? { jobs: [jobOf(`${call}`)] } : stalls);
  const { calls, pass } = workerWith(t, respond, () => new Promise((resolve) => setTimeout(resolve, 500)));
  await pass(10_000);
  assert.ok(calls.Lease > 10, `${calls.Lease} calls`);
});

test('the signal of a job that has returned is not aborted', async (t) => {
  const signals = [];
  const respond = (method, call) =>
    ({ Lease: call === 1 ? { jobs: [jobOf('1')] } : stalls, Extend: { leaseMs: [0] } })[method];
  const { calls, pass } = workerWith(t, respond, ({ signal }) => signals.push(signal));
  await pass(11_000);
  assert.deepEqual([calls.Extend, signals[0].aborted], [1, false]);
});

test('a job that blocks its thread beyond its lease is reported, and its next attempt is not run', async (t) => {
  const signals = [];
  const respond = (method, call) => {
    if (method !== 'Lease') return { results: [], leaseMs: [] };
    return call <= 2 ? { jobs: [{ ...jobOf(`${call}`), attempt: call }] } : stalls;
  };
  const { calls, lost, pass } = workerWith(t, respond, ({ signal }) => {
    signals.push(signal);
    t.mock.timers.setTime(Date.now() + 40_000);
  });
  await pass(2_000);
  assert.deepEqual([signals.map(({ aborted }) => aborted), calls.Settle, lost.length], [[true], 2, 1]);
  assert.match(lost[0], /blocks its thread/);
});

test('workers and calls put only one listener on a signal that they share', async (t) => {
  const { client, pass } = workerWith(t, () => stalls, assert.fail);
  const stop = new AbortController();
  const working = Array.from({ length: 12 }, () => client.queue('jobs').work(assert.fail, { signal: stop.signal }));
  const defining = Promise.allSettled(working.map(() => client.queue('jobs').define({}, { signal: stop.signal })));
  await pass(0);
  assert.equal(getEventListeners(stop.signal, 'abort').length, 1);
  stop.abort();
  await pass(6_000);
  await Promise.all([...working, defining]);
  assert.deepEqual(getEventListeners(stop.signal, 'abort'), []);
});

test('a stopping worker abandons the request that it sent last, and waits at most 5 s for that', async (t) => {
  const passSeconds = simulateTime(t);
  const sent = [];
  const abandoned = [];
  const fetch = async (url, { headers, body, signal }) => {
    if (url.endsWith('Abandon')) abandoned.push(JSON.parse(body).leaseRequest);
    else if (sent.push(headers['grapevine-lease-request']) === 1) throw new TypeError('fetch failed');
    await once(signal, 'abort');
    throw signal.reason;
  };
  const client = connect({ url: 'http://gateway.invalid', token: 'token', fetch });
  const working = client.queue('jobs').work(assert.fail);
  await passSeconds(3);
  client.close();
  await passSeconds(5.5);
  assert.equal(await Promise.race([working.then(() => 'ended'), turn('hangs')]), 'ended');
  assert.deepEqual([new Set(sent).size, abandoned], [2, [sent[1]]]);
});

test('a late response to an extension does not replace a newer one', async (t) => {
  const late = Promise.withResolvers();
  const { jobs, pass } = workerWithLongJob(t, (call) => (call === 1 ? late.promise : { leaseMs: [30_000] }));
  await pass(16_000);
  late.resolve({ leaseMs: [0] });
  await pass(1_000);
  assert.equal(jobs[0].signal.aborted, false);
});

test('an extension counts from its request, because its response may have been slow', async (t) => {
  const slow = () => new Promise((resolve) => setTimeout(resolve, 15_000, { leaseMs: [30_000] }));
  const { jobs, pass } = workerWithLongJob(t, (call) => (call === 1 ? slow() : stalls));
  await pass(39_500);
  assert.equal(jobs[0].signal.aborted, false);
  await pass(1_000);
  assert.equal(jobs[0].signal.aborted, true);
});

test('a worker renews each token that expires while it waits', async (t) => {
  let tokens = 0;
  const expired = () => new Promise((resolve) => setTimeout(resolve, 5_000, { status: 401, code: 'UNAUTHENTICATED' }));
  const { pass } = workerWith(t, expired, assert.fail, () => `token-${++tokens}`);
  await pass(21_000);
  assert.equal(tokens, 5);
});

test('a function for tokens that hangs is reported, and does not keep a worker from ending', async (t) => {
  const { client, errors, pass, working } = workerWith(t, assert.fail, assert.fail, () => new Promise(() => {}));
  await pass(36_000);
  assert.match(String(errors[0]), /function for new tokens has not returned/);
  client.close();
  await pass(1_000);
  assert.equal(await Promise.race([working.then(() => 'ended'), turn('hangs')]), 'ended');
});

test('a worker with the highest concurrency leases while it settles, and keeps all its leases', async (t) => {
  t.mock.timers.enable({ apis: ['setTimeout', 'Date'] });
  let leased = 0;
  const extended = [];
  const fetch = async (url, { body }) => {
    const { count, receipts } = JSON.parse(body);
    if (url.endsWith('Lease'))
      return Response.json({ jobs: Array.from({ length: count }, () => jobOf(`${++leased}`)) });
    if (!url.endsWith('Extend')) return new Promise(() => {});
    extended.push(receipts);
    return Response.json({ leaseMs: receipts.map((receipt) => (receipt === '200' ? 0 : 30_000)) });
  };
  const lost = [];
  const client = connect({ url: 'http://gateway.invalid', token: 'token', fetch });
  const handle = () => (leased > 100 ? new Promise(() => {}) : undefined);
  void client.queue('jobs').work(handle, { concurrency: 100, onLeaseLost: (error) => lost.push(error) });
  for (let ms = 0; ms < 15_000; ms += 100, await turn()) t.mock.timers.tick(100);
  const sizes = extended.map(({ length }) => length);
  assert.deepEqual([leased, sizes, new Set(extended.flat()).size, lost.length], [200, [100, 100], 200, 1]);
});

test('a worker stops leasing when its settlements are a whole call behind', async (t) => {
  const respond = (method, call) => (method === 'Lease' ? { jobs: [jobOf(`${call}`)] } : stalls);
  const { calls, pass } = workerWith(t, respond, () => undefined);
  await pass(9_000);
  assert.equal(calls.Lease, 101);
});

/** Starts a worker whose first job was settled just now. `give` hands it further jobs, with these members. */
async function settlingWorker(t, handle = () => undefined) {
  let lease = Promise.withResolvers();
  let receipts = 0;
  const respond = (method) => (method === 'Lease' ? lease.promise : {});
  const worker = workerWith(t, respond, handle);
  const give = async (job = {}) => {
    const waiting = lease;
    lease = Promise.withResolvers();
    waiting.resolve({ jobs: [{ ...jobOf(String(++receipts)), maySettleLater: true, ...job }] });
    while (worker.calls.Lease <= receipts) await worker.pass(0);
    await worker.pass(0);
  };
  while (worker.calls.Lease === 0) await worker.pass(0);
  await give();
  assert.equal(worker.calls.Settle, 1, 'the first settlement after a pause is sent at once');
  return { ...worker, give };
}

test('successes that nothing waits for are settled together, 250 ms after the previous call', async (t) => {
  const { calls, give, pass } = await settlingWorker(t);
  for (let i = 0; i < 3; i++) await give();
  for (const [ms, expected] of [
    [249, 1],
    [1, 2],
    [1_000, 2],
  ]) {
    t.mock.timers.tick(ms);
    await pass(0);
    assert.equal(calls.Settle, expected);
  }
});

test('a job that the server does not allow to wait is settled at once, with those that wait', async (t) => {
  const { calls, give, pass } = await settlingWorker(t);
  await give();
  await give({ maySettleLater: undefined });
  assert.equal(calls.Settle, 2);
  await pass(1_000);
  assert.equal(calls.Settle, 2);
});

test('a failure is settled at once', async (t) => {
  const { calls, give } = await settlingWorker(t, ({ text }) => assert.equal(text, ''));
  await give({ message: { ...message, body: 'wrong' } });
  assert.equal(calls.Settle, 2);
});

test('50 settlements do not wait for more', async (t) => {
  const { calls, give } = await settlingWorker(t);
  for (let i = 0; i < 49; i++) await give();
  assert.equal(calls.Settle, 1);
  await give();
  assert.equal(calls.Settle, 2);
});

test('a worker that stops settles its jobs at once', async (t) => {
  const { calls, client, give, pass } = await settlingWorker(t);
  await give();
  void client.close();
  await pass(0);
  assert.equal(calls.Settle, 2);
});

test('a worker whose result finds no room reports that once, and settles the job when there is room', async (t) => {
  const full = { status: 503, code: 'DISK_FULL', detail: 'Full.', retryable: true };
  const respond = (method, call) => {
    if (method === 'Lease') return call === 1 ? { jobs: [jobOf('1')] } : stalls;
    if (method === 'Extend') return { leaseMs: [30_000] };
    return call <= 3 ? full : { results: [] };
  };
  const { calls, errors, pass } = workerWith(t, respond, () => 'done');
  await pass(20_000);
  assert.deepEqual(errors, [full.detail, undefined]);
  assert.equal(calls.Settle, 4);
});

test('a running job keeps its lease when the leases of its group become shorter', async (t) => {
  const { jobs, pass } = workerWithLongJob(t, () => ({ leaseMs: [Math.max(3_000, 30_000 - Date.now())] }));
  await pass(45_000);
  assert.equal(jobs[0].signal.aborted, false);
});

test('a short lease is extended in time beside a long one', async (t) => {
  const jobs = [jobOf('1'), { ...jobOf('2'), leaseMs: 3_000 }];
  const respond = (method) => (method === 'Lease' ? { jobs } : { leaseMs: [30_000, 3_000] });
  const { lost, pass } = workerWith(t, respond, () => new Promise(() => {}), 'token', 2);
  await pass(12_000);
  assert.deepEqual(lost, []);
});
