import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect, JobRejected, RetryLater } from '../connect.ts';

interface Call {
  readonly method: string;
  readonly body: { readonly count?: number; readonly settlements?: readonly Record<string, unknown>[] };
}

/** A queue whose calls `respond` answers. */
function queueWith(respond: (call: Call) => Promise<object>) {
  const post = async (url: string | URL | Request, init?: RequestInit): Promise<Response> => {
    const method = String(url).replace(/^.*\//, '');
    return Response.json(await respond({ method, body: JSON.parse(String(init?.body)) }));
  };
  return connect({ url: 'http://gateway.invalid', token: 'token', fetch: post }).queue('invoices');
}

const jobOf = (number: number) => {
  const message = {
    id: `${number}`,
    topic: 'invoices',
    author: 'ada',
    body: `{"n": ${number}.0}`,
    contentType: 'application/json',
  };
  const rest = { headers: {}, key: '', createdAt: '2026-01-01T00:00:00Z' };
  return { message: { ...message, ...rest }, receipt: `${number}`, fencingToken: '1', attempt: 1, leaseMs: 30_000 };
};

test('hands back jobs that arrive after the end', async () => {
  const stop = new AbortController();
  const calls: Call[] = [];
  const queue = queueWith(async (call) => {
    calls.push(call);
    stop.abort();
    return call.method === 'Lease' ? { jobs: [jobOf(1)] } : { results: [] };
  });
  await queue.work(() => assert.fail('no job starts after the end'), { signal: stop.signal });
  assert.deepEqual(calls[1]?.body.settlements, [{ receipt: '1', outcome: 'OUTCOME_RELEASE' }]);
});

test('receives the rest of a response that has begun, to hand back its jobs', async (t) => {
  t.mock.timers.enable({ apis: ['setTimeout', 'Date'] });
  const stop = new AbortController();
  const settled: unknown[] = [];
  const post = async (url: string | URL | Request, init?: RequestInit): Promise<Response> => {
    if (String(url).endsWith('Settle')) {
      settled.push(...JSON.parse(String(init?.body)).settlements);
      return Response.json({ results: [] });
    }
    const text = async () => {
      stop.abort();
      t.mock.timers.tick(5_000);
      init?.signal?.throwIfAborted();
      return JSON.stringify({ jobs: [jobOf(1)] });
    };
    return Object.assign(new Response(), { text });
  };
  const queue = connect({ url: 'http://gateway.invalid', token: 'token', fetch: post }).queue('invoices');
  await queue.work(() => assert.fail('no job starts after the end'), { signal: stop.signal });
  assert.deepEqual(settled, [{ receipt: '1', outcome: 'OUTCOME_RELEASE' }]);
});

test('reports what became of each job, with the delay that it asks for', async () => {
  const stop = new AbortController();
  const settled: Record<string, unknown>[] = [];
  let calls = 0;
  let isFirst = true;
  const queue = queueWith(async ({ method, body }) => {
    if (method === 'Lease') {
      const jobs = isFirst ? [1, 2, 3, 4].map(jobOf) : [];
      isFirst = false;
      // A server waits for jobs before it responds.
      if (jobs.length === 0) await new Promise((resolve) => setImmediate(resolve));
      return { jobs };
    }
    calls += 1;
    settled.push(...(body.settlements ?? []));
    if (settled.length === 4) stop.abort();
    return { results: [] };
  });
  const errors = [undefined, new Error('busy'), new RetryLater('no paper', 60_000), new JobRejected('no such order')];
  const texts: string[] = [];
  const handle = ({ text }: { readonly text: string }): void => {
    const error = errors[texts.push(text) - 1];
    if (error !== undefined) throw error;
  };
  await queue.work(handle, { concurrency: 4, signal: stop.signal });
  assert.equal(texts[0], '{"n": 1.0}', 'the text is what was published');
  assert.equal(calls, 1, 'jobs that end together are settled in one call');
  const byReceipt = settled.toSorted((a, b) => Number(a['receipt']) - Number(b['receipt']));
  assert.deepEqual(byReceipt, [
    { receipt: '1', outcome: 'OUTCOME_DONE' },
    { receipt: '2', outcome: 'OUTCOME_RETRY', reason: 'busy', stack: errors[1].stack },
    { receipt: '3', outcome: 'OUTCOME_RETRY', reason: 'no paper', delayMs: 60_000, stack: errors[2].stack },
    { receipt: '4', outcome: 'OUTCOME_REJECT', reason: 'no such order', stack: errors[3].stack },
  ]);
});

test('a failure that cannot be reported as it is affects no other job', async () => {
  const stop = new AbortController();
  const settled: Record<string, unknown>[] = [];
  const errors: readonly (() => unknown)[] = [
    () => new Error(`${'x'.repeat(199)}😀`),
    () => new RetryLater('a time that has passed', -5),
    () => new RetryLater('a wrong date', Number.NaN),
    () => new RetryLater('in two days', 2 * 86_400_000),
    () => Object.assign(new Error(), { message: { code: 7 } }),
    () => new AggregateError([new Error('refused')]),
    () => Object.create(null),
    () => ({ code: 5, message: 'not an Error' }),
    () => new TypeError('fetch failed', { cause: new Error('connect ECONNREFUSED') }),
  ];
  let leased = 0;
  const queue = queueWith(async ({ method, body }) => {
    if (method === 'Lease') {
      // A server waits for jobs before it responds.
      if (leased++ > 0) await new Promise((resolve) => setImmediate(resolve));
      return { jobs: leased === 1 ? errors.map((_, i) => jobOf(i)) : [] };
    }
    settled.push(...(body.settlements ?? []));
    if (settled.length === errors.length) stop.abort();
    return { results: [] };
  });
  const handle = ({ id }: { readonly id: string }): void => {
    throw errors[Number(id)]?.();
  };
  await queue.work(handle, { concurrency: errors.length, signal: stop.signal });
  const day = 'Expected a delay of at most a day, in milliseconds';
  assert.deepEqual(
    settled.map(({ reason, delayMs }) => [reason, delayMs]),
    [
      [`${'x'.repeat(199)}\uFFFD`, undefined],
      ['a time that has passed', 0],
      [`${day}, found NaN.`, undefined],
      [`${day}, found 172800000.`, undefined],
      ['Error', undefined],
      ['AggregateError: refused', undefined],
      ['an object without a message', undefined],
      ['not an Error', undefined],
      ['fetch failed: connect ECONNREFUSED', undefined],
    ],
  );
});

test('a job takes null for an absent cron, as a message does', async () => {
  const id = 'a'.repeat(64);
  const queue = queueWith(async () => ({ results: [{ id }] }));
  assert.equal((await queue.add('remind', { cron: null })).id, id);
});

test('a replay from before 1970 repeats everything', async () => {
  const sent = [];
  const queue = queueWith(async ({ body }) => sent.push(body));
  await queue.replay(new Date('1960-01-01'));
  assert.partialDeepStrictEqual(sent, [{ fromMs: 0 }]);
});

test('refuses invalid times, invalid settings and workers without a function, before it sends anything', async () => {
  const queue = queueWith(async ({ method }) => assert.fail(`${method} was called`));
  const never = new Date('yesterday');
  await assert.rejects(queue.replay(never), RangeError);
  await assert.rejects(queue.define({ skipBefore: never }), RangeError);
  await assert.rejects(queue.define({ maxAttempts: 0 }), /Expected maxAttempts of at least 1/);
  const handle = { concurrency: 10 } as unknown as () => void;
  await assert.rejects(queue.work(handle), { name: 'TypeError', message: /a function .* found object/ });
});

test('refuses settings that JSON would turn into absent ones', async () => {
  const queue = queueWith(async () => ({}));
  for (const settings of [{ maxAttempts: Infinity }, { maxDepth: NaN }, { filter: { headers: new Map([[1, 2]]) } }]) {
    await assert.rejects(queue.define(settings), TypeError);
  }
});

test('the next job starts before the last one is settled', async () => {
  const stop = new AbortController();
  const secondStarted = Promise.withResolvers<void>();
  let leased = 0;
  const queue = queueWith(async ({ method, body }) => {
    if (method === 'Lease') {
      assert.equal(body.count, 1);
      return { jobs: [jobOf(++leased)] };
    }
    await secondStarted.promise;
    return { results: [] };
  });
  let running = 0;
  const handle = async ({ id }: { readonly id: string }): Promise<void> => {
    assert.equal(++running, 1, 'one job at a time');
    await new Promise((resolve) => setImmediate(resolve));
    running--;
    if (id !== '2') return;
    secondStarted.resolve();
    stop.abort();
  };
  await queue.work(handle, { signal: stop.signal });
  assert.equal(leased, 2);
});
