/** What `onConnection` is told when the cause of a failure changes, with a server in memory and simulated time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { simulateTime } from '@grapevine/test/fixtures/simulated-time.ts';
import { connect } from '../connect.ts';
import { memoryStorage } from '../publishing/memory-storage.fixture.ts';

const offline = () => Promise.reject(new TypeError('Failed to fetch'));
const refusing = (status, code) => async () => Response.json({ code, detail: code }, { status });
const responding = (result) => async () => Response.json({ results: [result] });

function start(context, respond) {
  const pass = simulateTime(context);
  const server = { respond };
  const reported = [];
  const onConnection = (error) => reported.push(error?.code ?? 'online');
  const client = connect({ url: 'http://gateway.invalid', token: 't', fetch: () => server.respond(), onConnection });
  context.after(() => client.close());
  return { server, client, reported, pass };
}

for (const [code, respond] of [
  ['FORBIDDEN', refusing(403, 'FORBIDDEN')],
  ['UNAUTHENTICATED', refusing(401, 'UNAUTHENTICATED')],
  ['DISK_FULL', responding({ error: { code: 'DISK_FULL', detail: 'Full.', retryable: true } })],
]) {
  test(`an outbox that gets ${code} says so once, and keeps its message until it can be sent`, async (context) => {
    const { server, client, reported, pass } = start(context, respond);
    const outbox = client.outbox({ storage: memoryStorage() });
    await outbox.publish('chat', 'Hello');
    await pass(30);
    assert.deepEqual([reported, await outbox.size()], [[code], 1]);
    server.respond = responding({ id: '1' });
    await pass(15);
    assert.deepEqual([reported, await outbox.size()], [[code, 'online'], 0]);
  });
}

test('a token that has expired during an outage is reported as the cause', async (context) => {
  const { server, client, reported, pass } = start(context, offline);
  const refused = assert.rejects(client.topics(), { code: 'UNAUTHENTICATED' });
  await pass(2);
  server.respond = refusing(401, 'UNAUTHENTICATED');
  await pass(15);
  await refused;
  assert.deepEqual(reported, ['CONNECTION_FAILED', 'UNAUTHENTICATED']);
});

test('a call that fails at once is no outage', async (context) => {
  const { client, reported } = start(context, refusing(401, 'UNAUTHENTICATED'));
  await assert.rejects(client.topics(), { code: 'UNAUTHENTICATED' });
  assert.deepEqual(reported, []);
});

test('a refusal is no longer reported when the outbox fails for another reason', async (context) => {
  const { server, client, reported, pass } = start(context, refusing(403, 'FORBIDDEN'));
  const outbox = client.outbox({ storage: memoryStorage() });
  await outbox.publish('chat', 'Hello');
  await pass(1);
  server.respond = offline;
  await pass(15);
  assert.deepEqual(reported, ['FORBIDDEN', 'CONNECTION_FAILED']);
});

test('a page of another origin that gets no response is told about CORS', async (context) => {
  const { client, pass } = start(context, offline);
  Object.assign(globalThis, { origin: 'http://localhost:5173' });
  context.after(() => Reflect.deleteProperty(globalThis, 'origin'));
  const message = /Failed to fetch\. .*gateway\.cors\.origins.* http:\/\/localhost:5173\.$/;
  await Promise.all([assert.rejects(client.topics(), { code: 'CONNECTION_FAILED', message }), pass(45)]);
});

test('a listener that throws is logged, and affects no call, outbox or other listener', async (context) => {
  const logged = context.mock.method(console, 'error', () => undefined);
  const pass = simulateTime(context);
  let respond = offline;
  let scopes = ['messages:post'];
  const fetch = async (url) => (url.endsWith('/auth/user') ? Response.json({ tag: 'ada', scopes }) : respond());
  const failing = (name) => () => assert.fail(name);
  const client = connect({ url: 'http://gateway.invalid', fetch, onConnection: failing('connection') });
  context.after(() => client.close());
  const reported = [];
  client.watchToken(failing('token'));
  client.session.watch(failing('session'));
  client.watchConnection((error) => reported.push(error?.code ?? 'online'));
  const outbox = client.outbox({ storage: memoryStorage() });
  const calls = Promise.all([client.publish('chat', 'Hello'), outbox.publish('chat', 'Hello')]);
  await Promise.race([calls, pass(2)]);
  respond = responding({ id: '1' });
  await Promise.all([calls, pass(15)]);
  scopes = [];
  await client.session.user();
  assert.deepEqual([reported, await outbox.size()], [['online', 'CONNECTION_FAILED', 'online'], 0]);
  const names = logged.mock.calls.map((call) => call.arguments[0].message);
  assert.deepEqual(names, ['session', 'connection', 'connection', 'token', 'session']);
});
