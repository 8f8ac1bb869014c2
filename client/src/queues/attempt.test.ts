import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { connect, JobCancelled, JobPostponed, JobTimedOut } from '../connect.ts';

const never = () => new Promise(() => undefined);
const refusal = (status, code) => Response.json({ status, code, detail: 'Refused.' }, { status });

/**
 * Starts a worker that gets one job for each id, with the fencing token 10. `server` can replace the responses to other
 * methods.
 */
function workOn(t, ids, handle, options = {}, server = {}) {
  t.mock.timers.enable({ apis: ['setTimeout', 'Date'] });
  const jobs = ids.map((id) => ({
    message: { id, topic: 'jobs', body: '', contentType: 'text/plain', headers: {}, createdAt: '2026-01-01T00:00:00Z' },
    receipt: id,
    fencingToken: '10',
    attempt: 1,
    leaseMs: 30_000,
  }));
  const calls = { Lease: [], Settle: [], Extend: [], WaitForCancellations: [] };
  const methods = {
    Lease: ({ count }) => (jobs.length === 0 ? undefined : Response.json({ jobs: jobs.splice(0, count) })),
    Settle: () => Response.json({}),
    Extend: ({ receipts }) => Response.json({ leaseMs: receipts.map(() => 30_000) }),
    WaitForCancellations: () => undefined,
    ...server,
  };
  const fetch = async (url, { body, signal }) => {
    const method = url.replace(/^.*\//, '');
    const request = JSON.parse(body);
    calls[method].push(request);
    return methods[method](request) ?? new Promise((_resolve, reject) => signal.addEventListener('abort', reject));
  };
  const client = connect({ url: 'http://gateway.invalid', token: 'token', fetch });
  const errors = [];
  const working = client
    .queue('jobs')
    .work(handle, { onError: (error, job) => errors.push([job.id, error]), ...options });
  const pass = async (ms) => {
    for (let left = ms; left >= 0; left -= 500) {
      for (let i = 0; i < 5; i++) await turn();
      if (left > 0) t.mock.timers.tick(500);
    }
  };
  const settled = () => calls.Settle.flatMap(({ settlements }) => settlements);
  return { client, calls, errors, working, pass, settled };
}

test('a job that never returns fails at its timeout, and holds up neither the next job nor the end of its worker', async (t) => {
  const signals = [];
  const handle = ({ signal }) => signals.push(signal) && never();
  const { client, errors, working, pass, settled, calls } = workOn(t, ['a', 'b'], handle, { timeoutMs: 5_000 });
  await pass(4_500);
  assert.deepEqual([signals.length, signals[0].aborted], [1, false]);
  await pass(1_500);
  assert.ok(signals[0].reason instanceof JobTimedOut);
  assert.deepEqual(errors, [['a', signals[0].reason]]);
  const reason = 'the job took longer than its timeout of 5000 ms';
  assert.deepEqual(settled(), [{ receipt: 'a', outcome: 'OUTCOME_RETRY', reason, stack: signals[0].reason.stack }]);
  client.close();
  await pass(20_000);
  await working;
  assert.equal(settled().length, 2);
  assert.ok(!calls.Extend.some(({ receipts }) => receipts.includes('a')));
});

test('the timeout is the reason, even if the job throws another error when it is aborted', async (t) => {
  const handle = ({ signal }) => new Promise((_, reject) => signal.addEventListener('abort', () => reject('aborted')));
  const { pass, settled } = workOn(t, ['a'], handle, { timeoutMs: 500 });
  await pass(1_000);
  assert.match(settled()[0].reason, /timeout of 500 ms/);
});

test('a timeout that no timer can measure is refused', async () => {
  const queue = connect({ url: 'http://gateway.invalid', token: 'token' }).queue('jobs');
  for (const timeoutMs of [0, Number.NaN, 2 ** 31]) await assert.rejects(queue.work(never, { timeoutMs }), RangeError);
});

test('onError gets the error itself, but no postponement, and its own failure ends the work', async (t) => {
  const thrown = { a: new JobPostponed('closed', 60_000), b: new TypeError('no price') };
  const seen = [];
  const onError = async (error, { id }) => {
    seen.push(id, error === thrown[id]);
    throw new Error('no logger');
  };
  const { working, pass, settled } = workOn(t, ['a', 'b'], ({ id }) => Promise.reject(thrown[id]), { onError });
  await Promise.all([assert.rejects(working, /no logger/), pass(3_000)]);
  assert.deepEqual(seen, ['b', true]);
  assert.deepEqual(settled(), [
    { receipt: 'a', outcome: 'OUTCOME_RETRY', reason: 'closed', delayMs: 60_000, postpone: true },
    { receipt: 'b', outcome: 'OUTCOME_RETRY', reason: 'no price', stack: thrown.b.stack },
  ]);
});

test('a stack has the cause, and its frames also after a long message', async (t) => {
  const error = new Error('x'.repeat(10_000), { cause: new RangeError('no ink') });
  const { pass, settled } = workOn(t, ['a'], () => Promise.reject(error));
  await pass(500);
  assert.match(settled()[0].stack, /^Error: x{1000}\n +at .*\nCaused by: RangeError: no ink\n +at /s);
});

test('a cancellation aborts its job only, and no later delivery of it', async (t) => {
  const cancellations = [
    { id: 'replayed', fencingToken: '9' },
    { id: 'a', fencingToken: '11' },
  ];
  const WaitForCancellations = ({ after }) => (after === '0' ? Response.json({ cancellations }) : undefined);
  const aborted = [];
  const handle = ({ id, signal }) =>
    new Promise((_, reject) => signal.addEventListener('abort', () => reject(aborted.push([id, signal.reason]))));
  const server = { WaitForCancellations };
  const { pass, errors, calls } = workOn(t, ['a', 'b', 'replayed'], handle, { concurrency: 3 }, server);
  await pass(1_500);
  assert.deepEqual([aborted, errors], [[['a', new JobCancelled()]], []]);
  assert.equal(calls.WaitForCancellations.at(-1).after, '11');
});

test('short jobs ask for no cancellations', async (t) => {
  const ids = Array.from({ length: 100 }, (_, i) => `${i}`);
  const { pass, calls, settled } = workOn(t, ids, () => undefined);
  await pass(60_000);
  assert.deepEqual([settled().length, calls.WaitForCancellations], [100, []]);
});

test('a server that knows no cancellations is seldom asked, and the job continues', async (t) => {
  const signals = [];
  const server = { WaitForCancellations: () => refusal(404, 'NOT_FOUND') };
  const { pass, calls } = workOn(t, ['a'], ({ signal }) => signals.push(signal) && never(), {}, server);
  await pass(60_000);
  assert.deepEqual([calls.WaitForCancellations.length, signals[0].aborted], [3, false]);
});
