import assert from 'node:assert/strict';
import { beforeEach, describe, test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { connect } from '../connect.ts';
import { memoryStorage } from './memory-storage.fixture.ts';

/** A client whose server refuses messages to the topic `full` while it has no `room`. */
function setUp() {
  const server = { room: 0, stored: [], refusedAtMs: new Set(), connection: [] };
  const fetch = async (_url, { body }) => {
    const results = JSON.parse(body).items.map(({ topic, body }) => {
      if (topic === 'full' && server.room <= 0) {
        server.refusedAtMs.add(Date.now());
        return { error: { code: 'QUEUE_FULL', detail: 'Full.', retryable: true, retryAfter: 5 } };
      }
      if (topic === 'full') server.room--;
      server.stored.push(body);
      return { id: body };
    });
    return Response.json({ results });
  };
  const onConnection = (error) => server.connection.push(error);
  return { server, client: connect({ url: 'http://gateway.invalid', token: 'token', fetch, onConnection }) };
}

const numbers = (count) => Array.from({ length: count }, (_, i) => `${i}`);

/** Lets mocked time pass in steps until a condition holds. */
async function until(context, stepMs, isMet) {
  for (let turns = 0; !(await isMet()); turns++) {
    assert.ok(turns < 100_000, 'the condition is never met');
    context.mock.timers.tick(stepMs);
    await turn();
  }
}

test('the outbox keeps the order of calls while it reads a Blob', async () => {
  const { server, client } = setUp();
  const outbox = client.outbox({ storage: memoryStorage() });
  const bodies = [new Blob(['photo']), 1n, 'caption'];
  void Promise.allSettled(bodies.map((body) => outbox.publish('chat', body)));
  await outbox.flushed();
  assert.deepEqual(server.stored, [btoa('photo'), 'caption']);
  client.close();
});

describe('a topic whose queue is full', () => {
  beforeEach((context) => context.mock.timers.enable({ apis: ['setTimeout', 'Date'] }));

  for (const way of ['publish', 'outbox']) {
    test(`waits for Retry-After and keeps its order, while ${way} sends other topics`, async (context) => {
      const { server, client } = setUp();
      const sender = way === 'outbox' ? client.outbox({ storage: memoryStorage() }) : client;
      const calls = [...numbers(250).map((body) => sender.publish('full', body)), sender.publish('other', 'first')];
      await until(context, 0, () => server.stored.length === 1);
      calls.push(sender.publish('other', 'second'));
      await until(context, 1, () => server.stored.length === 2);
      server.room = 120;
      await until(context, 50, () => server.stored.length > 2);
      assert.ok(Date.now() >= Math.min(...server.refusedAtMs) + 5_000);
      await until(context, 0, () => server.refusedAtMs.size === 2);
      server.room = 130;
      await until(context, 50, () => server.stored.length === 252);
      await Promise.all(calls);
      assert.deepEqual(server.stored, ['first', 'second', ...numbers(250)]);
      assert.deepEqual(server.connection.filter(Boolean), [], 'the client is not offline');
      await client.close();
    });
  }

  test('keeps a message that needs a new token waiting, and sends no empty request', async (context) => {
    const full = { error: { code: 'QUEUE_FULL', detail: 'Full.', retryable: true } };
    const forbidden = { error: { code: 'FORBIDDEN', detail: 'No.', retryable: false } };
    const sizes = [];
    const fetch = async (_url, { body }) => {
      const { items } = JSON.parse(body);
      return Response.json({
        results: sizes.push(items.length) === 1 ? [full, forbidden] : items.map(() => ({ id: '1' })),
      });
    };
    const client = connect({ url: 'http://gateway.invalid', token: () => `token-${sizes.length}`, fetch });
    const calls = Promise.all([client.publish('full', 'first'), client.publish('full', 'second')]);
    await until(context, 50, () => sizes.length === 2);
    assert.deepEqual(sizes, [2, 2]);
    await calls;
  });

  test('sends no empty request if the only call that is retried beside it is aborted', async (context) => {
    const errors = ['QUEUE_FULL', 'OVERLOADED'].map((code) => ({ error: { code, retryable: true } }));
    const sizes = [];
    const fetch = async (_url, { body }) => {
      const { items } = JSON.parse(body);
      return Response.json({ results: sizes.push(items.length) === 1 ? errors : items.map(() => ({ id: '1' })) });
    };
    const stop = new AbortController();
    const { signal } = stop;
    const client = connect({ url: 'http://gateway.invalid', token: 'token', fetch, onConnection: () => stop.abort() });
    const calls = Promise.allSettled([client.publish('full', 'a'), client.publish('busy', 'b', { signal })]);
    await until(context, 50, () => sizes.length >= 2);
    assert.deepEqual(sizes, [2, 1]);
    assert.equal((await calls)[0].status, 'fulfilled');
    client.close();
  });

  test('fails a publish in the end, and one that is aborted immediately', async (context) => {
    const { server, client } = setUp();
    const stop = new AbortController();
    const errors = [];
    for (const options of [{ signal: stop.signal }, {}])
      client.publish('full', 'job', options).catch((error) => errors.push(error));
    await until(context, 0, () => server.refusedAtMs.size === 1);
    stop.abort();
    await until(context, 0, () => errors.length === 1);
    await until(context, 250, () => errors.length === 2);
    const [{ name }, { code, retryAfterSeconds }] = errors;
    assert.deepEqual([name, code, retryAfterSeconds], ['AbortError', 'QUEUE_FULL', 5]);
    assert.ok(server.refusedAtMs.size > 2);
  });
});
