import assert from 'node:assert/strict';
import { getEventListeners } from 'node:events';
import { beforeEach, describe, test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { connect } from '../connect.ts';

/** A client whose server responds with these results, one for each request. */
function clientWith(...results) {
  const sent = [];
  const fetch = async (_url, { body }) => {
    sent.push(...JSON.parse(body).items);
    return Response.json({ results: [results.shift()] });
  };
  return { sent, client: connect({ url: 'http://gateway.invalid', token: 'token', fetch }) };
}

test('publish throws the error of its message', async () => {
  const { client } = clientWith({ error: { code: 'SCHEMA_MISMATCH', detail: 'Expected crates.', retryable: false } });
  await assert.rejects(client.publish('orders', {}), { code: 'SCHEMA_MISMATCH', message: 'Expected crates.' });
});

test('publish sends the same message again after an error of it that a retry can solve', async (context) => {
  context.mock.timers.enable({ apis: ['setTimeout'] });
  const { client, sent } = clientWith(
    { error: { code: 'OVERLOADED', retryable: true } },
    { id: 'a', heldBy: 2, idMayChange: true },
  );
  let isDone = false;
  const published = client.publish('orders', {}).finally(() => {
    isDone = true;
  });
  published.catch(() => undefined);
  for (; !isDone; await turn()) context.mock.timers.tick(250);
  assert.deepEqual(await published, { id: 'a', heldBy: 2, idMayChange: true });
  assert.deepEqual(sent, [sent[0], sent[0]]);
});

/** A client whose server stores every message with its body as id, unless `respond` returns another response. */
function clientOf(respond = (_bodies, _signal) => undefined) {
  const requests = [];
  const fetch = async (url, { body, signal }) => {
    const bodies = JSON.parse(body).items.map((item) => item.body);
    requests.push({ query: new URL(url).search, bodies });
    return (await respond(bodies, signal)) ?? Response.json({ results: bodies.map((id) => ({ id })) });
  };
  const client = connect({ url: 'http://gateway.invalid', token: 'token', fetch });
  return { requests, sent: () => requests.map(({ bodies }) => bodies), client };
}

const problem = (status, code) => Response.json({ code, detail: code }, { status });
const numbers = (count) => Array.from({ length: count }, (_, i) => `${i}`);

/** Lets mocked time pass until all calls have ended. Returns the id, or the code or name of the error, of each. */
async function outcomes(context, calls, stepMs = 250) {
  let results: PromiseSettledResult<{ id: string }>[] | undefined;
  void Promise.allSettled(calls).then((all) => {
    results = all;
  });
  for (; results === undefined; await turn()) context.mock.timers.tick(stepMs);
  return results.map(
    ({ value, reason }) => value?.id ?? (reason.name === 'GrapevineError' ? reason.code : reason.name),
  );
}

describe('calls of publish at the same time', () => {
  beforeEach((context) => context.mock.timers.enable({ apis: ['setTimeout', 'Date'] }));

  test('share requests of 100, one after another, without waiting for a timer', async (context) => {
    let inProgress = 0;
    const { client, sent } = clientOf(async () => {
      assert.equal(++inProgress, 1);
      await turn();
      inProgress--;
    });
    const { signal } = new AbortController();
    const calls = numbers(250).map((body, i) => client.publish('orders', body, i % 2 === 0 ? { signal } : {}));
    assert.deepEqual(await outcomes(context, calls, 0), numbers(250));
    assert.deepEqual([sent().map(({ length }) => length), sent().flat()], [[100, 100, 50], numbers(250)]);
    assert.deepEqual(getEventListeners(signal, 'abort'), []);
  });

  test('get WRONG_DATE, which says that a message is stored, only if they were sent', async (context) => {
    const { client } = clientOf(([first]) => (first === '0' ? problem(409, 'WRONG_DATE') : undefined));
    const calls = numbers(102).map((body) => client.publish('orders', body, { acks: 2 }));
    assert.deepEqual(await outcomes(context, calls), [...Array(100).fill('WRONG_DATE'), '100', '101']);
  });

  test('share a request only if they wait for the same copies', async (context) => {
    const { client, requests } = clientOf();
    const calls = [{}, { acks: 2 }, {}, { acks: 2 }].map((copies, i) => client.publish('orders', `${i}`, copies));
    await outcomes(context, calls, 0);
    assert.deepEqual(requests, [
      { query: '', bodies: ['0', '2'] },
      { query: '?acks=2', bodies: ['1', '3'] },
    ]);
  });

  test('gather while an earlier request is in progress, but do not wait for one that hangs', async (context) => {
    const { client, sent } = clientOf(([body]) => (body === 'hangs' ? new Promise(() => {}) : undefined));
    const calls = [];
    for (const body of ['hangs', 'a', 'b']) {
      calls.push(client.publish('orders', body));
      for (let i = 0; i < 5; i++) await turn();
    }
    assert.deepEqual(await outcomes(context, calls.slice(1), 1), ['a', 'b']);
    assert.deepEqual(sent(), [['hangs'], ['a', 'b']]);
  });

  test('have errors of their own, and only messages that can still succeed are retried', async (context) => {
    const results = { refused: { error: { code: 'SCHEMA_MISMATCH' } }, busy: { error: { code: 'OVERLOADED' } } };
    const { client, sent } = clientOf((ids) => Response.json({ results: ids.map((id) => results[id] ?? { id }) }));
    const calls = ['refused', 'busy', ...numbers(100)].map((body) => client.publish('orders', body));
    calls.push(client.publish('orders', 'no JSON', { key: 1n }));
    assert.deepEqual(await outcomes(context, calls), ['SCHEMA_MISMATCH', 'OVERLOADED', ...numbers(100), 'TypeError']);
    assert.deepEqual([sent()[1], sent().at(-1)], [['busy'], ['98', '99']]);
  });

  test('are divided until the server accepts their size, and one that is too large fails alone', async (context) => {
    const ofProxy = () => new Response('<h1>Too large</h1>', { status: 413 });
    for (const tooLarge of [() => problem(413, 'PAYLOAD_TOO_LARGE'), ofProxy]) {
      const { client } = clientOf((bodies) => (bodies.join('').length > 3 ? tooLarge() : undefined));
      const calls = ['a', 'b', 'large', 'c', 'd', 'e', 'f'].map((body) => client.publish('orders', body));
      const code = tooLarge === ofProxy ? 'BAD_REQUEST' : 'PAYLOAD_TOO_LARGE';
      assert.deepEqual(await outcomes(context, calls, 0), ['a', 'b', code, 'c', 'd', 'e', 'f']);
    }
  });

  test('fill a request only up to its size', async (context) => {
    const { client, sent } = clientOf();
    const calls = [100, 100, 100, 300, 1].map((kib) => client.publish('orders', 'x'.repeat(kib * 1024)));
    await outcomes(context, calls, 0);
    assert.deepEqual(
      sent().map(({ length }) => length),
      [2, 1, 1, 1],
    );
  });

  test('are retried together, without those that were aborted', async (context) => {
    const stop = new AbortController();
    const { client, sent } = clientOf(() => {
      if (stop.signal.aborted) return undefined;
      stop.abort();
      return problem(429, 'RATE_LIMITED');
    });
    const signals = [undefined, stop.signal, AbortSignal.abort(), undefined];
    const calls = signals.map((signal, i) => client.publish('orders', `${i}`, { signal }));
    assert.deepEqual(await outcomes(context, calls), ['0', 'AbortError', 'AbortError', '3']);
    assert.deepEqual(sent(), [
      ['0', '1', '3'],
      ['0', '3'],
    ]);
  });

  test('end a request for which no call waits, and continue with the next', async (context) => {
    const stop = new AbortController();
    const { client } = clientOf(([body], signal) => {
      if (body === 'last') return undefined;
      stop.abort();
      signal.throwIfAborted();
      return new Promise(() => {});
    });
    const aborted = numbers(100).map((body) => client.publish('orders', body, { signal: stop.signal }));
    const ended = await outcomes(context, [...aborted, client.publish('orders', 'last')], 0);
    assert.deepEqual([...new Set(ended)], ['AbortError', 'last']);
  });

  test('all end after 30 s without a cluster', async (context) => {
    const { client } = clientOf(() => problem(503, 'UNAVAILABLE'));
    const calls = numbers(300).map((body) => client.publish('orders', body));
    assert.deepEqual([...new Set(await outcomes(context, calls))], ['UNAVAILABLE']);
    assert.ok(Date.now() < 40_000, `${Date.now()} ms of mocked time`);
  });
});
