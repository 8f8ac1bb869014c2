import assert from 'node:assert/strict';
import { once } from 'node:events';
import { after, before, type TestContext, test } from 'node:test';
import { until } from '@grapevine/test/fixtures/until.ts';
import { assertObjectType } from 'graphql';
import { WebSocket } from 'ws';
import { schema } from '../schema/schema.ts';
import { startWeb, type WebUnderTest } from '../web.fixture.ts';

let web: WebUnderTest;
before(async () => {
  web = await startWeb(1);
});
after(() => web.stop());

const init = { type: 'connection_init' };

async function connect(context: TestContext, protocol = 'graphql-transport-ws') {
  const socket = new WebSocket(`${web.url.replace('http', 'ws')}/web/graphql`, protocol, { headers: web.identity() });
  context.after(() => socket.terminate());
  const received: { id?: string; type: string; payload?: { data?: { messageAdded: unknown } } }[] = [];
  socket.on('message', (data) => received.push(JSON.parse(String(data))));
  await once(socket, 'open');
  const send = (...messages: object[]): void => {
    for (const message of messages) socket.send(JSON.stringify(message));
  };
  const eventsOf = (id: string) =>
    received.filter((one) => one.id === id).map((one) => one.payload?.data?.messageAdded);
  return { socket, received, send, eventsOf };
}

function subscribe(id: string, query: string, variables = {}) {
  return { id, type: 'subscribe', payload: { query, variables } };
}

/** Returns the token after the message. */
async function publish(topic: string, body: string): Promise<string> {
  const { data } = await web.graph(
    `mutation { publish(input: { topic: "${topic}", body: "${body}" }) { consistencyToken } }`,
  );
  return (data as { publish: { consistencyToken: string } }).publish.consistencyToken;
}

test('a client that violates the protocol gets the close code for its mistake', async (context) => {
  const quiet = 'subscription { messageAdded(topic: "quiet") { consistencyToken } }';
  const mistakes: [number, object[]][] = [
    [4401, [subscribe('1', quiet)]],
    [4429, [init, init]],
    [4409, [init, subscribe('1', quiet), subscribe('1', quiet)]],
    [4400, [init, { id: '1', type: 'next', payload: {} }]],
    [4400, [init, subscribe('x'.repeat(2_000), quiet)]],
  ];
  for (const [code, messages] of mistakes) {
    const { socket, send } = await connect(context);
    send(...messages);
    assert.equal((await once(socket, 'close'))[0], code);
  }
});

test('a pong repeats the payload of its ping', async (context) => {
  const { received, send } = await connect(context);
  send(init, { type: 'ping', payload: { n: 1 } });
  await until(() => received.length === 2);
  assert.deepEqual(received, [{ type: 'connection_ack' }, { type: 'pong', payload: { n: 1 } }]);
});

test('a ping whose payload is too deep to repeat closes only its connection', async (context) => {
  const { socket } = await connect(context);
  // With such names, `JSON.stringify` is recursive.
  socket.send(`{"type":"ping","payload":${'{"0":'.repeat(9_000)}1${'}'.repeat(9_000)}}`);
  assert.equal((await once(socket, 'close'))[0], 4400);
});

test('an id can be used again while its first subscription is still starting', async (context) => {
  const since = await publish('reused', 'before');
  await publish('reused', 'one');
  const selecting = (field: string) =>
    `subscription { messageAdded(topic: "reused", since: "${since}") { message { ${field} } } }`;
  const { send, eventsOf } = await connect(context);
  send(
    init,
    subscribe('"1"', selecting('topic')),
    { id: '"1"', type: 'complete' },
    subscribe('"1"', selecting('body')),
  );
  await until(() => eventsOf('"1"').length > 0);
  await publish('reused', 'two');
  await until(() => eventsOf('"1"').length > 1);
  assert.deepEqual(eventsOf('"1"'), [{ message: { body: 'one' } }, { message: { body: 'two' } }]);
});

test('a message is executed once for each selection, whatever the other variables are', async (context) => {
  const query = `subscription ($since: String, $long: Boolean!) {
    messageAdded(topic: "shared", since: $since) { message { body createdAt topic @include(if: $long) } }
  }`;
  const tokens = [await publish('other', 'a'), await publish('other', 'b')];
  const clients = await Promise.all(tokens.map(() => connect(context)));
  for (const [i, { send }] of clients.entries()) {
    const since = tokens[i];
    send(init, subscribe('long', query, { since, long: true }), subscribe('short', query, { since, long: false }));
  }
  const deliver = async (body: string): Promise<void> => {
    await publish('shared', body);
    const hasIt = (events: unknown[]): boolean => JSON.stringify(events).includes(body);
    await until(() => clients.every(({ eventsOf }) => hasIt(eventsOf('long')) && hasIt(eventsOf('short'))));
  };
  // With these, all subscribers reach the feed.
  await deliver('first');
  await deliver('second');
  const resolve = context.mock.method(assertObjectType(schema.getType('Message')).getFields()['createdAt'], 'resolve');
  await deliver('third');
  assert.equal(resolve.mock.callCount(), 2);
  for (const { eventsOf } of clients) {
    assert.deepEqual(Object.keys(eventsOf('long').at(-1).message), ['body', 'createdAt', 'topic']);
    assert.deepEqual(Object.keys(eventsOf('short').at(-1).message), ['body', 'createdAt']);
  }
});

test('results that wait for a client are dropped when it ends their subscriptions', async (context) => {
  const since = await publish('unread', 'before');
  await publish('unread', 'x'.repeat(200_000));
  const query = `subscription { messageAdded(topic: "unread", since: "${since}") { message { body createdAt } } }`;
  const resolve = context.mock.method(assertObjectType(schema.getType('Message')).getFields()['createdAt'], 'resolve');
  const { socket, send, received } = await connect(context);
  socket.pause();
  send(init);
  // 12 MB are more than the buffers of the system take.
  const count = 60;
  for (let i = 1; i <= count; i++) {
    send(subscribe(`${i}`, query));
    await until(() => resolve.mock.callCount() === i);
    send({ id: `${i}`, type: 'complete' });
  }
  send(subscribe('last', query));
  await until(() => resolve.mock.callCount() > count);
  socket.resume();
  await until(() => received.at(-1)?.id === 'last');
  assert.ok(!received.some(({ id }) => id === `${count}`), `${received.length} messages`);
});
