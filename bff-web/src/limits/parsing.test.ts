import assert from 'node:assert/strict';
import { on, once } from 'node:events';
import { after, before, test } from 'node:test';
import { holdQuotaPeriods } from '@grapevine/test/fixtures/library-timers.ts';
import { getIntrospectionQuery } from 'graphql';
import { WebSocket } from 'ws';
import { startWeb, type WebUnderTest } from '../web.fixture.ts';

const userOf = (subject) => ({ subject, scopes: ['messages:read', 'messages:post'] });
const known = '{ messages(topic: "a") { totalCount } }';
const manyValues = { unused: Array(2_000).fill(1) };
let serial = 0;
const refusedDocument = () => `{ ${'unknown { field } '.repeat(150)} new${serial++} }`;

let web: WebUnderTest;
before(async () => {
  web = await startWeb(1, {}, { parsingPerSecond: 1_000 });
  await web.graph(known);
});
after(() => web.stop());

async function overHttp(who, params, method = 'POST', accept = 'application/json') {
  const headers = { 'content-type': 'application/json', accept, ...web.identity(who) };
  const query = `?${new URLSearchParams({ ...params, variables: JSON.stringify(params.variables ?? {}) })}`;
  const response = await web.request({
    method,
    headers,
    ...(method === 'GET' ? { query } : { body: JSON.stringify(params) }),
  });
  return response.text();
}

/** Sends all messages in one packet, and returns the first response to each. */
async function overWebSocket(who, ...payloads) {
  const url = `${web.url.replace('http', 'ws')}/web/graphql`;
  const socket = new WebSocket(url, 'graphql-transport-ws', { headers: web.identity(who) });
  const [[{ socket: connection }]] = await Promise.all([once(socket, 'upgrade'), once(socket, 'open')]);
  connection.cork();
  socket.send('{"type":"connection_init"}');
  for (const [id, payload] of payloads.entries())
    socket.send(JSON.stringify({ type: 'subscribe', id: `${id}`, payload }));
  connection.uncork();
  const responses = [];
  for await (const [message] of on(socket, 'message')) if (responses.push(String(message)) > payloads.length) break;
  socket.terminate();
  return responses.slice(1);
}

const transports = {
  POST: overHttp,
  GET: (who, params) => overHttp(who, params, 'GET'),
  'an event stream': (who, params) => overHttp(who, params, 'POST', 'text/event-stream'),
  'a WebSocket': async (who, params) => (await overWebSocket(who, params))[0],
};
const inputs = {
  'refused documents': () => ({ query: refusedDocument() }),
  'documents with a mistake at their end': () => ({ query: `${refusedDocument()} "` }),
  'new valid documents': () => ({ query: `{ messages(topic: "${serial++}") { ${'totalCount '.repeat(70)} } }` }),
  'many values': () => ({ query: known, variables: manyValues }),
  'a page for each topic of a list': () => ({
    query: 'query ($count: Int) { topics(first: $count) { edges { node { messages(last: 1) { totalCount } } } } }',
    variables: { count: 100 },
  }),
  introspection: () => ({ query: getIntrospectionQuery() }),
};

for (const [transport, send] of Object.entries(transports)) {
  for (const [input, paramsOf] of Object.entries(inputs)) {
    test(`an end user is charged for ${input} by ${transport}, and a service is not`, async (t) => {
      holdQuotaPeriods(t);
      const subject = `${transport} ${input}`;
      const repeated = (who) => Array.fromAsync({ length: 5 }, () => send(who, paramsOf()));
      const [first, ...later] = await repeated(userOf(subject));
      assert.doesNotMatch(first, /RATE_LIMITED/);
      assert.match(later.join(), /endUsers.parsingPerSecond.*RATE_LIMITED/);
      assert.doesNotMatch((await repeated({ subject })).join(), /RATE_LIMITED/);
    });
  }
}

test('documents that arrive together are charged one after the other', async (t) => {
  holdQuotaPeriods(t);
  const responses = await overWebSocket(userOf('eve'), ...Array.from({ length: 50 }, inputs['refused documents']));
  assert.ok(responses.filter((response) => response.includes('RATE_LIMITED')).length >= 48);
});

test('known documents with few variables work while the quota is used up', async () => {
  for (let i = 0; i < 5; i++) {
    await overHttp(userOf('mallory'), { query: refusedDocument() });
    assert.deepEqual((await web.graph(known, {}, userOf('mallory'))).errors, []);
  }
});

test('on a WebSocket too, and they keep their place among the other operations', async () => {
  const pair = () => [{ query: refusedDocument() }, { query: known }];
  const responses = (await overWebSocket(userOf('trudy'), ...pair(), ...pair(), ...pair())).map(JSON.parse);
  const codes = responses.map(({ payload }) => payload[0].extensions.code);
  assert.deepEqual(
    responses.map(({ id }) => Number(id)),
    [0, 1, 2, 3, 4, 5],
  );
  assert.ok(codes.includes('RATE_LIMITED'));
  // The query has passed the quota, and is refused only because WebSockets do not carry queries.
  assert.deepEqual([codes[1], codes[3], codes[5]], Array(3).fill('BAD_REQUEST'));
});

test('even the shortest documents are charged for their validation and their errors', async (t) => {
  holdQuotaPeriods(t);
  for (const [query, most] of [
    ['{ a }', 10],
    ['{ a b c d e f g h i j }', 4],
  ]) {
    const responses = await overWebSocket(userOf(query), ...Array(50).fill({ query }));
    assert.ok(responses.filter((response) => !response.includes('RATE_LIMITED')).length <= most, query);
  }
});

test('an end user cannot send more values than any valid request has', async () => {
  const params = { query: known, variables: { unused: Array(20_000).fill(1) } };
  assert.match(await overHttp(userOf('one'), params), /PAYLOAD_TOO_LARGE/);
  assert.match(await transports['a WebSocket'](userOf('two'), params), /PAYLOAD_TOO_LARGE/);
});
