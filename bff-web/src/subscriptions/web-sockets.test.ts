import assert from 'node:assert/strict';
import { once } from 'node:events';
import { Agent, get } from 'node:http';
import { connect } from 'node:net';
import { after, before, test } from 'node:test';
import { until } from '@grapevine/test/fixtures/until.ts';
import { type Client, createClient } from 'graphql-ws';
import { WebSocket } from 'ws';
import { startWeb, type WebUnderTest } from '../web.fixture.ts';

let web: WebUnderTest;
before(async () => {
  web = await startWeb();
});
after(() => web.stop());

const addressOf = (at: WebUnderTest): string => `${at.url.replace('http', 'ws')}/web/graphql`;

/** The client that applications use, with the header that the gateway adds. */
function client(at: WebUnderTest, scopes?: Parameters<WebUnderTest['identity']>[0]): Client {
  class Vouched extends WebSocket {
    constructor(address: string, protocols: string | string[]) {
      super(address, protocols, { headers: at.identity(scopes) });
    }
  }
  return createClient({
    url: addressOf(at),
    webSocketImpl: Vouched,
    retryAttempts: 0,
    onNonLazyError: () => undefined,
  });
}

interface Added {
  readonly messageAdded: { readonly message: { readonly body: string }; readonly consistencyToken: string };
}

function added(from: Client, since?: string): AsyncIterableIterator<{ data?: Added | null | undefined }> {
  const query =
    'subscription ($since: String) { messageAdded(topic: "live", since: $since) { message { body } consistencyToken } }';
  return from.iterate<Added>({ query, variables: { since } });
}

async function publish(body: string, at: WebUnderTest = web): Promise<void> {
  const document = 'mutation ($b: String!) { publish(input: { topic: "live", body: $b }) { heldBy } }';
  assert.deepEqual((await at.graph(document, { b: body })).errors, []);
}

const openStreams = (at: WebUnderTest = web): number =>
  at.cluster.nodes.reduce((sum, node) => sum + node.openStreams, 0);

test('messages arrive as they are published, a token resumes, and unsubscribing ends the stream at the node', async () => {
  const first = client(web);
  const events = added(first);
  const one = events.next();
  await until(() => openStreams() === 1);
  await publish('one');
  const { messageAdded } = (await one).value?.data ?? assert.fail('no data');
  assert.equal(messageAdded.message.body, 'one');
  await first.dispose();
  await until(() => openStreams() === 0);
  await publish('two');
  await publish('three');
  const second = client(web);
  const rest = added(second, messageAdded.consistencyToken);
  const bodies = [await rest.next(), await rest.next()].map(({ value }) => value?.data?.messageAdded.message.body);
  // In the order of their arrival, if two nodes accepted them.
  assert.deepEqual(bodies.sort(), ['three', 'two']);
  // Only this subscription ends; the connection stays for others. An empty operation name is none.
  const query = 'subscription { messageAdded(topic: "live") { message { body } consistencyToken } }';
  const other = second.iterate<Added>({ query, operationName: '' });
  const waiting = other.next();
  await until(() => web.subscribers() === 2);
  await rest.return?.();
  await until(() => web.subscribers() === 1);
  await publish('four');
  assert.equal((await waiting).value?.data?.messageAdded.message.body, 'four');
  await second.dispose();
  await until(() => openStreams() === 0);
});

test('the stream at the node ends when a quiet connection breaks', async () => {
  const socket = await open();
  socket.send(
    '{"type":"subscribe","id":"1","payload":{"query":"subscription { messageAdded(topic: \\"q\\") { consistencyToken } }"}}',
  );
  await until(() => openStreams() === 1);
  socket.terminate();
  await until(() => openStreams() === 0);
});

test('an invalid subscription gets an error with a code, and the connection stays open', async () => {
  const some = client(web, { scopes: ['messages:read'] });
  const refused: readonly (readonly [string, string])[] = [
    ['{ topics { edges { cursor } } }', 'BAD_REQUEST'],
    ['mutation { publish(input: { topic: "t", body: "x" }) { heldBy } }', 'BAD_REQUEST'],
    ['subscription {', 'GRAPHQL_PARSE_FAILED'],
    ['subscription { nothing }', 'GRAPHQL_VALIDATION_FAILED'],
    ['subscription { messageAdded(topic: "a b") { consistencyToken } }', 'INVALID_TOPIC'],
    ['subscription { messageAdded(topic: "t", since: "x") { consistencyToken } }', 'INVALID_CURSOR'],
    ['subscription { clusterChanged { nodes { name } } }', 'FORBIDDEN'],
  ];
  for (const [query, code] of refused) assert.equal(await codeOf(some, query), code, query);
  await some.dispose();
});

/** Returns the code of the error for `query`, from an error message or from the errors of a result. */
async function codeOf(from: Client, query: string): Promise<unknown> {
  try {
    const { value } = await from.iterate({ query }).next();
    return value?.errors?.[0]?.extensions?.['code'];
  } catch (errors) {
    assert.ok(Array.isArray(errors), String(errors));
    return errors[0].extensions.code;
  }
}

test('rejects connections without an identity from the gateway, and on other paths', async () => {
  assert.equal(await statusOf(addressOf(web), {}), 401);
  assert.equal(await statusOf(addressOf(web), { 'grapevine-identity': 'v1.e30.e30' }), 401);
  assert.equal(await statusOf(`${web.url.replace('http', 'ws')}/console`, web.identity()), 404);
  assert.equal(await statusOf(`${web.url.replace('http', 'ws')}//`, web.identity()), 404);
});

test('a rejected handshake does no harm if it announces a body, or follows an open request', async () => {
  const request = 'GET /web/graphql HTTP/1.1\r\nHost: a\r\n';
  const handshake = `${request}Connection: upgrade\r\nUpgrade: websocket\r\n`;
  for (const bytes of [`${handshake}Content-Length: 5\r\n\r\n`, `${request}\r\n${handshake}\r\n`]) {
    const socket = connect(Number(new URL(web.url).port), '127.0.0.1');
    socket
      .on('error', () => {})
      .resume()
      .write(bytes);
    await new Promise((resolve) => socket.once('close', resolve));
  }
  assert.equal(await statusOf(addressOf(web), {}), 401);
});

test("only a gateway can open a link, and each socket on it needs its caller's identity", async (t) => {
  const address = `${web.url}/gateway/link`;
  assert.equal(await statusOf(address, {}), 401);
  assert.equal(await statusOf(address, web.identity({ subject: 'gateway' })), 403);
  const link = new WebSocket(address, { headers: web.identity({ subject: 'gateway', scopes: [] }) });
  t.after(() => link.terminate());
  await once(link, 'open');
  const protocol = { 'sec-websocket-protocol': 'other, graphql-transport-ws' };
  const requests = [
    ['open', 1, '/web/graphql', protocol],
    ['open', 2, '/console', { ...protocol, ...web.identity() }],
    ['open', 3, '/web/graphql', { ...protocol, ...web.identity() }],
    ['open', 4, '/web/graphql', web.identity()],
  ];
  link.send(JSON.stringify(requests));
  assert.deepEqual(JSON.parse(String(await once(link, 'message').then(([data]) => data))), [
    ['refuse', 1],
    ['refuse', 2],
    ['accept', 3, 'graphql-transport-ws'],
    ['accept', 4, ''],
    ['close', 4, 4406, 'Subprotocol not acceptable'],
  ]);
  link.send('[["unknown"]]');
  await once(link, 'close');
});

test('data that violates the protocol closes the connection and does no harm', async () => {
  const ineligible = [
    'nonsense',
    '{}',
    '{"type":"subscribe"}',
    '{"type":"subscribe","id":"1","payload":{"query":5}}',
    '[]',
  ];
  for (const text of ineligible) {
    const socket = await open();
    socket.send(text);
    assert.equal(await closeCode(socket), 4400, text);
  }
  const flooding = await open();
  for (let i = 0; i < 1_000; i++) flooding.send('{"type":"ping"}');
  assert.equal(await closeCode(flooding), 1013);
  const large = await open();
  large.send('x'.repeat(3_000_000));
  assert.equal(await closeCode(large), 1009);
});

test('rejects subscriptions above the limit, and keeps the others', async () => {
  const crowded = client(web);
  const events = Array.from({ length: 100 }, () => added(crowded).next());
  await until(() => web.subscribers() === 100 && openStreams() === 1);
  const query = 'subscription { messageAdded(topic: "live") { consistencyToken } }';
  assert.equal(await codeOf(crowded, query), 'BAD_REQUEST');
  const signal = await crowded.iterate({ query: 'mutation { signal(topic: "live") }' }).next();
  assert.deepEqual(signal.value, { data: { signal: true } });
  await publish('for a hundred');
  for (const { value } of await Promise.all(events)) {
    assert.equal(value?.data?.messageAdded.message.body, 'for a hundred');
  }
  await crowded.dispose();
  await until(() => openStreams() === 0);
});

test('the connection of a client that does not read is closed with a reason, and the client can resume with its token', async () => {
  const own = await startWeb(1, { slowReaderMs: 200 });
  try {
    const socket = await open(own);
    const received: string[] = [];
    socket.on('message', (data) => received.push(String(data)));
    socket.send(
      '{"type":"subscribe","id":"1","payload":{"query":"subscription { messageAdded(topic: \\"live\\") { message { body } consistencyToken } }"}}',
    );
    await until(() => openStreams(own) === 1);
    // The first message brings the token. Without one, the second client would wait for later messages for ever.
    await publish('0 small', own);
    await until(() => received.length === 1);
    socket.pause();
    const large = 'x'.repeat(200_000);
    const count = 60;
    for (let i = 1; i < count; i++) await publish(`${i} ${large}`, own);
    // More data than all buffers can store, so the BFF must wait for the client until the timeout.
    await until(() => openStreams(own) === 0);
    socket.resume();
    await until(() => received.some((text) => text.includes('SLOW_READER')) || socket.readyState === WebSocket.CLOSED);
    const events = received.flatMap((text) => {
      const { payload } = JSON.parse(text) as { payload?: { data?: Added | null } };
      return payload?.data == null ? [] : [payload.data.messageAdded];
    });
    assert.ok(events.length > 0 && events.length < count, received.at(-1)?.slice(0, 500));
    const next = client(own);
    let token = events.at(-1)?.consistencyToken;
    let rest = added(next, token);
    for (let i = events.length; i < count;) {
      const { value } = await rest.next();
      if (value?.data == null) {
        // On a busy machine this client can be too slow as well; it resumes in the same way.
        assert.match(JSON.stringify(value ?? null), /SLOW_READER/, `message ${i}`);
        rest = added(next, token);
        continue;
      }
      const { message, consistencyToken } = value.data.messageAdded;
      assert.ok(message.body.startsWith(`${i} `), `message ${i}`);
      token = consistencyToken;
      i++;
    }
    await next.dispose();
  } finally {
    await own.stop();
  }
});

test('stopping closes all connections, and clients reconnect elsewhere', async () => {
  const own = await startWeb(1);
  const socket = await open(own);
  const code = closeCode(socket);
  await own.stop();
  assert.equal(await code, 1001);
});

test('a stopping server refuses a WebSocket on an idle connection, which would keep it from stopping', async () => {
  const own = await startWeb(1);
  const agent = new Agent({ keepAlive: true });
  get(`${own.url}/healthz`, { agent }, (response) => response.resume());
  await once(agent, 'free');
  const stopped = own.stop();
  const socket = new WebSocket(addressOf(own), 'graphql-transport-ws', { agent, headers: own.identity() });
  try {
    await assert.rejects(once(socket, 'open'), /Unexpected server response: 503/);
  } finally {
    socket.terminate();
    await stopped;
  }
});

/** A bare connection in the protocol, acknowledged. */
async function open(at: WebUnderTest = web): Promise<WebSocket> {
  const socket = new WebSocket(addressOf(at), 'graphql-transport-ws', { headers: at.identity() });
  socket.once('open', () => socket.send('{"type":"connection_init"}'));
  await new Promise((resolve, reject) => socket.once('message', resolve).once('error', reject).once('close', reject));
  return socket;
}

function closeCode(socket: WebSocket): Promise<number> {
  socket.on('error', () => undefined);
  return new Promise((resolve) => socket.once('close', resolve));
}

function statusOf(address: string, headers: Record<string, string>): Promise<number | undefined> {
  return new Promise((resolve, reject) => {
    const socket = new WebSocket(address, 'graphql-transport-ws', { headers });
    socket.once('unexpected-response', (request, response) => {
      request.destroy();
      resolve(response.statusCode);
    });
    socket.once('open', () => reject(new Error('It was opened.')));
    socket.on('error', () => undefined);
  });
}
