/** A client during outages, with a server in memory and simulated time. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { decodeToken, encodeToken } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { simulateTime } from '@grapevine/test/fixtures/simulated-time.ts';
import { connect } from '../connect.ts';
import { memoryStorage } from '../publishing/memory-storage.fixture.ts';
import { MessageWindow } from '../react/message-window.ts';
import { Store } from '../react/store.ts';
import { Stores } from '../react/stores.ts';

const kept = 'a'.repeat(32);
const lost = 'b'.repeat(32);
const present = encodeToken(new Map([[kept, 1]]));
const withLost = encodeToken(new Map([...decodeToken(present), [lost, 1]]));
const failure = (code) => ({ message: code, extensions: { code } });

/** Its server loses every message that it acknowledges. `server.fault` makes HTTP requests fail. */
function start(context) {
  const pass = simulateTime(context);
  const server = { fault: undefined, requests: 0, published: 0, topics: [], subscribers: [], sockets: [] };
  const fetch = async (_url, { body }) => {
    server.requests++;
    if (server.fault === 'CONNECTION_FAILED') throw new TypeError('Failed to fetch');
    const { items, variables } = JSON.parse(body);
    if (items) server.published += items.length;
    if (items) server.topics.push(...items.map(({ topic }) => topic));
    if (items) return Response.json({ results: items.map(() => ({ id: '1', heldBy: 1 })), token: withLost });
    await server.delay;
    const { consistencyToken = present } = variables;
    const code = server.fault ?? (decodeToken(consistencyToken).has(lost) ? 'NOT_YET' : undefined);
    if (code !== undefined) return Response.json({ errors: [failure(code)] });
    return Response.json({ data: { messages: { edges: [], pageInfo: {}, consistencyToken: present } } });
  };
  class WebSocket {
    readyState = 1;
    received = 0;
    subscribers = new Map();
    constructor() {
      server.sockets.push(this);
      queueMicrotask(() => this.onopen());
    }
    send(text) {
      this.received++;
      const { type, id, payload: request } = JSON.parse(text);
      const send = (type, payload) => this.onmessage({ data: JSON.stringify({ id, type, payload }) });
      if (type === 'connection_init') send('connection_ack');
      if (type === 'subscribe') {
        this.subscribers.set(id, { ...request, send, cut: () => this.onclose() });
        server.subscribers.push(this.subscribers.get(id));
      }
      if (type === 'complete') this.subscribers.get(id).isCompleted = true;
    }
    close() {
      this.readyState = 3;
    }
  }
  const reported = [];
  const onConnection = (error) => reported.push(error?.code ?? 'online');
  const client = connect({ url: 'http://gateway.invalid', token: 'token', fetch, WebSocket, onConnection });
  context.after(() => client.close());
  return { server, client, reported, pass };
}

const publishes = {
  publish: (client) => client.publish('news', 'mine'),
  publishAll: (client) => client.publishAll([{ topic: 'news', body: 'mine' }]),
  'an outbox': (client) => client.outbox({ storage: memoryStorage() }).publish('news', 'mine'),
};
for (const [name, publish] of Object.entries(publishes)) {
  test(`${name} waits until an earlier subscription has its start, even if the first attempts fail`, async (context) => {
    const { server, client, pass } = start(context);
    server.fault = 'UNAVAILABLE';
    client.subscribe('news');
    const published = publish(client);
    await pass(5);
    assert.equal(server.published, 0, 'the subscription would start after the message');
    server.fault = undefined;
    await pass(20);
    await published;
    assert.equal(server.published, 1);
  });

  test(`${name} waits only for subscriptions that select its topic`, async (context) => {
    const { server, client, pass } = start(context);
    server.fault = 'UNAVAILABLE';
    for (const topics of ['new', 'news/*', ['sports', 'newsletter']]) client.subscribe(topics);
    void publish(client);
    await pass(1);
    assert.equal(server.published, 1);
    for (const topics of ['*', 'news*', ['sports', 'ne*'], ['sports', 'news']]) {
      const subscription = client.subscribe(topics);
      const { published } = server;
      void publish(client);
      await pass(2);
      assert.equal(server.published, published, `${topics}`);
      await subscription.return();
      server.fault = undefined;
      await pass(20);
      server.fault = 'UNAVAILABLE';
    }
  });
}

for (const [what, state, expected] of [
  ['keep their order if a subscription starts', {}, ['news', 'other', 'news']],
  ['pass those whose subscription fails', { fault: 'UNAVAILABLE' }, ['other']],
  ['pass those whose subscription hangs', { delay: new Promise(() => undefined) }, ['other']],
]) {
  test(`publishes that are made together ${what}`, async (context) => {
    const { server, client, pass } = start(context);
    Object.assign(server, state);
    client.subscribe('news');
    const ending = new AbortController();
    const calls = ['news', 'other', 'news'].map((topic) => client.publish(topic, 'mine', { signal: ending.signal }));
    await pass(3);
    assert.deepEqual(server.topics, expected);
    ending.abort();
    assert.equal((await Promise.allSettled(calls))[1].status, 'fulfilled');
  });
}

test('a publish does not wait for a subscription that was opened after it', async (context) => {
  const { server, client, pass } = start(context);
  server.fault = 'UNAVAILABLE';
  client.publish('news', 'mine').catch(() => undefined);
  client.subscribe('news');
  await pass(1);
  assert.equal(server.published, 1);
});

test('a subscription that cannot start fails a publish in the usual time, unless it was refused', async (context) => {
  const { server, client, pass } = start(context);
  server.fault = 'UNAVAILABLE';
  const subscription = client.subscribe('news');
  const failed = assert.rejects(client.publish('news', 'mine'), { code: 'UNAVAILABLE' });
  await pass(31);
  await failed;
  server.fault = 'FORBIDDEN';
  await client.publish('news', 'mine');
  await pass(20);
  await assert.rejects(subscription.ready, { code: 'FORBIDDEN' });
  assert.equal(server.published, 1);
});

test('after a message was lost, one read says so and all others succeed', async (context) => {
  const { server, client, reported, pass } = start(context);
  await client.publish('clicks', 'only on a lost disk');
  const erased = client.erasures('news').next();
  await pass(1);
  assert.equal(server.subscribers.length, 1, 'subscriptions do not wait for it');
  const reads = Promise.allSettled([client.messages('news'), client.messages('news'), client.messages('news')]);
  await pass(60);
  const errors = (await reads).flatMap(({ reason }) => reason ?? []);
  assert.equal(errors.length, 1);
  assert.match(`${errors[0].code}: ${errors[0].message}`, /^NOT_YET: .* lost with its disk/);
  server.subscribers[0].send('next', { data: { event: { id: '1', consistencyToken: withLost } } });
  await erased;
  const read = client.messages('news');
  await pass(60);
  await assert.doesNotReject(read, 'even if a subscription still has it in its token');
  assert.deepEqual(reported, [], 'the connection has worked all the time');
});

test('a client recovers from a lost message although each read is aborted early', async (context) => {
  const { client, pass } = start(context);
  await client.publish('clicks', 'only on a lost disk');
  const outcomes = [];
  for (let i = 0; i < 10; i++) {
    const abort = new AbortController();
    const read = client.messages('news', { signal: abort.signal }).catch((error) => error);
    await pass(5);
    abort.abort();
    outcomes.push((await read).name ?? 'page');
  }
  assert.deepEqual([...new Set(outcomes)], ['AbortError', 'GrapevineError', 'page']);
});

test('a read waits for a node that is behind, although an aborted read did so long ago', async (context) => {
  const { server, client, pass } = start(context);
  await client.messages('news');
  server.fault = 'NOT_YET';
  const abort = new AbortController();
  const aborted = assert.rejects(client.messages('news', { signal: abort.signal }), { name: 'AbortError' });
  await pass(1);
  abort.abort();
  await aborted;
  await pass(60);
  const read = assert.doesNotReject(client.messages('news'));
  read.catch(() => undefined);
  await pass(1);
  server.fault = undefined;
  await pass(5);
  await read;
});

test('ready waits for the end of an outage without a loop, and rejects if the subscription is refused', async (context) => {
  const { server, client, pass } = start(context);
  server.fault = 'UNAVAILABLE';
  let isReady = false;
  void client.subscribe('news').ready.then(() => (isReady = true));
  await pass(20);
  assert.equal(isReady, false);
  server.fault = undefined;
  await pass(20);
  assert.equal(isReady, true);
  server.fault = 'FORBIDDEN';
  await assert.rejects(client.subscribe('secrets').ready, { code: 'FORBIDDEN' });
});

test('the failure of one subscription on an open WebSocket is reported once, and so is its end', async (context) => {
  const { server, client, reported, pass } = start(context);
  for (const topic of ['a', 'b']) void client.subscribe(topic).next();
  await pass(1);
  server.fault = 'UNAVAILABLE';
  server.subscribers[1].send('error', [failure('UNAVAILABLE')]);
  await pass(20);
  assert.deepEqual(reported, ['UNAVAILABLE']);
  server.fault = undefined;
  await pass(20);
  assert.deepEqual(reported, ['UNAVAILABLE', 'online']);
});

test('close during an outage ends all requests, and does not report a connection', async (context) => {
  const { server, client, reported, pass } = start(context);
  const next = client.subscribe('a').next();
  await pass(1);
  server.fault = 'CONNECTION_FAILED';
  server.subscribers[0].cut();
  const unread = client.subscribe('b');
  await pass(20);
  client.close();
  const { requests } = server;
  await pass(30);
  assert.equal(server.requests, requests);
  assert.deepEqual([(await next).done, (await unread.next()).done], [true, true]);
  assert.deepEqual(reported, ['CONNECTION_FAILED']);
});

test('many short subscriptions beside a long one stay below the rate of messages that the server allows', async (context) => {
  const { server, client, pass } = start(context);
  void client.subscribe('long').next();
  for (let i = 0; i < 150; i++) {
    const short = client.subscribe('short', { since: present });
    void short.next();
    await turn();
    await short.return();
  }
  await pass(1);
  assert.equal(server.subscribers.length, 151);
  assert.ok(server.sockets.every(({ received }) => received <= 200));
  await pass(10);
  const { length } = server.sockets;
  void client.subscribe('later').next();
  await pass(1);
  assert.equal(server.sockets.length, length, 'the first connection has room again');
});

test('jobs that are awaited one after another share a WebSocket, which closes when nothing follows', async (context) => {
  const { server, client, pass } = start(context);
  const resultOf = async (id) => {
    const result = client.queue('reports').job(id).result();
    await pass(0.5);
    server.subscribers.at(-1).send('next', { data: { event: { id, state: 'done', result: null, progress: null } } });
    await result;
    await pass(0.5);
  };
  const states = () => server.sockets.map(({ readyState }) => (readyState === 1 ? 'open' : 'closed'));
  for (const digit of '123') await resultOf(digit.repeat(64));
  assert.deepEqual(states(), ['open']);
  await pass(1);
  assert.deepEqual(states(), ['closed']);
  await resultOf('4'.repeat(64));
  client.close();
  assert.deepEqual(states(), ['closed', 'closed']);
});

test('a state ends its other subscriptions when one of them finds the history expired', async (context) => {
  const { server, client, pass } = start(context);
  void (await client.state('carts')).changes().next();
  await pass(1);
  const first = [...server.subscribers];
  const erasures = first.find(({ query }) => query.includes('messageErased'));
  erasures.send('error', [failure('HISTORY_EXPIRED')]);
  await pass(5);
  assert.equal(server.subscribers.length, 6, 'it follows the topic again');
  assert.deepEqual(
    first.filter((one) => one !== erasures).map(({ isCompleted }) => isCompleted),
    [true, true],
  );
});

test('the window of a hook drops its messages and reads again when erasures have expired', async (context) => {
  const { server, client, pass } = start(context);
  const selection = { topic: 'chat', pageSize: 9 };
  const store = new Store((host) => new MessageWindow(new Stores(client), selection, host));
  await pass(1);
  const [messages, erasures] = ['messageAdded', 'messageErased'].map((field) =>
    server.subscribers.find(({ query }) => query.includes(field)),
  );
  const message = { id: '1', body: 'erased meanwhile', createdAt: new Date().toISOString() };
  messages.send('next', { data: { event: { message, consistencyToken: present } } });
  await pass(1);
  assert.equal(store.live.value.messages.length, 1);
  erasures.send('error', [failure('HISTORY_EXPIRED')]);
  await pass(2);
  assert.deepEqual([store.live.value.messages, store.live.error], [[], undefined]);
  assert.equal(server.subscribers.filter(({ query }) => query.includes('failIfExpired')).length, 4);
});

test('a subscription with null as since starts at a known position', async (context) => {
  const { server, client, pass } = start(context);
  void client.subscribe('news', { since: null }).next();
  await pass(1);
  assert.equal(server.subscribers[0].variables.since, present);
});

test('calls take null for an absent signal', async (context) => {
  const { client } = start(context);
  await client.messages('news', { signal: null });
  await client.subscribe('news', { signal: null }).ready;
  await client.publish('news', 'mine', { signal: null });
});

test('a corrupted token of copies does not affect other reads', async (context) => {
  const { client, pass } = start(context);
  for (const since of [present.slice(0, -4), 'undefined', '', null]) {
    client.expirations('news', () => [], { since });
    await Promise.all([client.messages('sports'), pass(31)]);
  }
});

test('a subscription keeps the filter of its call', async (context) => {
  const { server, client, pass } = start(context);
  const filter = { headers: { region: 'eu' } };
  void client.subscribe('news', { filter }).next();
  filter.headers.region = 'us';
  await pass(1);
  assert.deepEqual(server.subscribers[0].variables.filter, { headers: { region: 'eu' } });
  assert.throws(() => client.subscribe('news', { filter: { headers: new Map([['region', 'eu']]) } }), TypeError);
});

test('a state from a snapshot in JSON drops the keys that expire', async (context) => {
  const { server, client, pass } = start(context);
  const message = { id: '1', topic: 'cards', key: 'a', body: 'old', headers: {}, createdAt: new Date(0) };
  const snapshot = JSON.parse(JSON.stringify({ messages: [message], consistencyToken: present }));
  const state = await client.state('cards', { snapshot });
  void state.changes().next();
  await pass(1);
  const oldest = server.subscribers.find(({ query }) => query.includes('oldestMessage'));
  oldest.send('next', { data: { event: { id: null, createdAt: null } } });
  await pass(2);
  assert.equal(state.messages.size, 0);
});
