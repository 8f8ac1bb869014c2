/** How a client notices that its connections are dead, or work again, and what it reports meanwhile. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { memoryStorage } from '../publishing/memory-storage.fixture.ts';
import { jwt, startGateway } from './gateway.fixture.ts';

/** A client with a subscription, whose `fetch` has six open connections. */
async function startReading(t) {
  const { gateway, clientWith, pass } = startGateway(t);
  const issued = [];
  const client = clientWith({ token: () => issued[issued.push(jwt('ada')) - 1] });
  const room = client.subscribe('room');
  void room.next();
  await pass(1);
  gateway.idle = Array.from({ length: 6 }, () => ({}));
  return { gateway, client, room, issued, pass };
}

test('after reconnect, subscriptions and waiting calls work within 5 s although all connections are dead', async (t) => {
  const { gateway, client, pass } = await startReading(t);
  gateway.silence();
  const before = client.publish('room', 'before');
  await pass(0.5);
  client.reconnect();
  const after = client.publish('room', 'after');
  await pass(4.75);
  assert.deepEqual([gateway.subscribers.length, gateway.stored.sort()], [2, ['ada: after', 'ada: before']]);
  await Promise.all([before, after]);
  assert.equal(gateway.idle.filter(({ isSilent }) => isSilent).length, 0);
});

test('reconnect keeps connections that work, and costs one request', async (t) => {
  const { gateway, client, pass } = await startReading(t);
  const { requests } = gateway;
  client.reconnect();
  client.reconnect();
  await pass(10);
  assert.deepEqual([gateway.sockets.length, gateway.requests - requests, client.reported], [1, 1, []]);
});

test('reconnect ends the pause of a long outage', async (t) => {
  const { gateway, client, pass } = await startReading(t);
  t.mock.method(Math, 'random', () => 1);
  gateway.isReachable = false;
  gateway.sockets[0].onclose();
  await pass(60);
  gateway.isReachable = true;
  client.reconnect();
  await pass(0.5);
  assert.deepEqual([gateway.subscribers.length, client.reported], [2, ['CONNECTION_FAILED', 'online']]);
});

test('a WebSocket that ends with its token is replaced without a report', async (t) => {
  const { gateway, client, issued, pass } = await startReading(t);
  gateway.expired.add(issued[0]);
  gateway.sockets[0].onclose();
  await pass(5);
  assert.deepEqual([issued.length, gateway.subscribers.length, client.reported], [2, 2, []]);
});

test('WebSockets that are blocked are reported once, although calls work', async (t) => {
  const { gateway, client, pass } = await startReading(t);
  gateway.acceptsSockets = false;
  gateway.sockets[0].onclose();
  await pass(60);
  assert.deepEqual(client.reported, ['CONNECTION_FAILED']);
  gateway.acceptsSockets = true;
  await pass(15);
  assert.deepEqual(client.reported, ['CONNECTION_FAILED', 'online']);
});

test('the end of an outage is reported although no subscription is left to retry', async (t) => {
  const { gateway, client, room, pass } = await startReading(t);
  gateway.isReachable = false;
  gateway.sockets[0].onclose();
  await pass(2);
  await room.return();
  await pass(60);
  assert.deepEqual(client.reported, ['CONNECTION_FAILED']);
  gateway.isReachable = true;
  await pass(7);
  const { requests } = gateway;
  await pass(60);
  assert.deepEqual([client.reported, gateway.requests], [['CONNECTION_FAILED', 'online'], requests]);
});

test('a page checks its connections when it is shown, but not when it is hidden, nor after close', async (t) => {
  const document = Object.assign(new EventTarget(), { hidden: false });
  Object.assign(globalThis, { document });
  t.after(() => Reflect.deleteProperty(globalThis, 'document'));
  const { gateway, client, pass } = await startReading(t);
  const requestsWhen = async (hidden) => {
    const { requests } = gateway;
    Object.assign(document, { hidden }).dispatchEvent(new Event('visibilitychange'));
    await pass(1);
    return gateway.requests - requests;
  };
  assert.deepEqual([await requestsWhen(true), await requestsWhen(false)], [0, 1]);
  client.close();
  assert.equal(await requestsWhen(false), 0);
});

test('a subscription that starts on a dead connection asks again within 10 s, so that a publish follows', async (t) => {
  const { gateway, clientWith, pass } = startGateway(t);
  const client = clientWith({ token: jwt('ada') });
  gateway.idle = [{ isSilent: true }];
  client.subscribe('room');
  const published = client.publish('room', 'Hello');
  await pass(10);
  assert.deepEqual(gateway.stored, ['ada: Hello']);
  await published;
});

test('reconnect also replaces the dead connection of an outbox that has failed many times', async (t) => {
  const { gateway, client, pass } = await startReading(t);
  t.mock.method(Math, 'random', () => 1);
  gateway.isReachable = false;
  await client.outbox({ storage: memoryStorage() }).publish('room', 'Hello');
  await pass(5);
  gateway.isReachable = true;
  gateway.silence();
  client.reconnect();
  await pass(20);
  assert.deepEqual(gateway.stored, ['ada: Hello']);
});

test('a subscription that fails in one of its results is ended at the server, which would continue it', async (t) => {
  const { gateway, pass } = await startReading(t);
  const sent = t.mock.method(gateway.sockets[0], 'send');
  gateway.subscribers[0].send('next', { data: null, errors: [{ extensions: { code: 'INTERNAL' } }] });
  await pass(0.75);
  assert.deepEqual(JSON.parse(sent.mock.calls[0].arguments[0]), { id: '1', type: 'complete' });
});
