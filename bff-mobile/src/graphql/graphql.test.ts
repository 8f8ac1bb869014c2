import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { after, before, test } from 'node:test';
import { until } from '@grapevine/test/fixtures/until.ts';
import { buildSchema, getIntrospectionQuery, printSchema } from 'graphql';
import { type MobileUnderTest, post, startMobile } from '../mobile.fixture.ts';
import { schema } from './schema.ts';

let mobile: MobileUnderTest;
before(async () => {
  mobile = await startMobile(1);
});
after(() => mobile.stop());

const url = () => `http://127.0.0.1:${mobile.port}/mobile/graphql`;
const send = (query, variables = {}, headers = {}) =>
  fetch(url(), post({ query, variables }, { ...mobile.identity(), ...headers }));
async function data(...request) {
  const result = await (await send(...request)).json();
  assert.equal(result.errors, undefined);
  return result.data;
}
const outbox = `mutation ($items: [OutboxItem!]!, $atomic: Boolean) {
  sendOutbox(items: $items, atomic: $atomic) { token results { messageId duplicate error { code retryable } } }
}`;
const sync = `query ($since: String, $topics: [String!], $wait: Int, $filter: Filter) {
  sync(since: $since, topics: $topics, wait: $wait, filter: $filter) { items { body } erased more }
}`;

test('the schema is equal to schema.graphql, on which clients depend', () => {
  const committed = readFileSync(new URL('../../schema.graphql', import.meta.url), 'utf8');
  assert.equal(printSchema(schema), printSchema(buildSchema(committed)));
});

test('the first screen of 20 rooms has less than 6 kB, and a long poll from its token gets the next message', async () => {
  const items = Array.from({ length: 20 }, (_, i) => ({ topic: `rooms/${i}`, body: 'Hi', idempotencyKey: `${i}` }));
  const { token: since } = (await data(outbox, { items })).sendOutbox;
  const query = `query ($positions: [ReadPosition!]) {
    overview(topics: ["rooms/*"], positions: $positions) { token next items { topic unread last { id author at body } } }
  }`;
  const bob = mobile.identity({ subject: 'bob', scopes: ['messages:read:rooms/*'] });
  const response = await send(query, { positions: [{ topic: 'rooms/0', since }] }, bob);
  assert.match(response.headers.get('content-encoding'), /^(gzip|br)$/);
  const text = await response.text();
  assert.ok(text.length < 6_000);
  const { overview } = JSON.parse(text).data;
  assert.equal(response.headers.get('grapevine-consistency'), overview.token);
  assert.deepEqual(
    overview.items.map(({ last, unread }) => `${last.body} ${unread}`),
    ['Hi 0', ...Array(19).fill('Hi 1')],
  );
  const variables = {
    since: overview.token,
    topics: ['rooms/1', 'rooms/2'],
    wait: 25,
    filter: { key: 'k', author: null },
  };
  const polled = data(sync, variables, bob);
  await until('the poll waits', () => mobile.cluster.nodes[0].openStreams > 0);
  await mobile.publish('rooms/2', 'filtered out');
  await mobile.publish('rooms/2', 'later', { key: 'k' });
  assert.deepEqual((await polled).sync, { items: [{ body: 'later' }], erased: [], more: false });
});

test('the requests for the first screen in docs/messaging/rest.md show the same room', async () => {
  const page = readFileSync(new URL('../../../docs/messaging/rest.md', import.meta.url), 'utf8');
  const [, path, body] = /v1(\/overview.*?)".*?-d '(.*?)'/s.exec(page);
  await mobile.publish('rooms/lobby', 'See you at eight?');
  const byRest = await (await mobile.call(path, post(body))).json();
  const { overview } = await data(/```graphql\n(query FirstScreen.*?)```/s.exec(page)[1], {
    positions: JSON.parse(body).positions,
  });
  for (const { items } of [byRest, overview]) {
    assert.equal(items.find(({ topic }) => topic === 'rooms/lobby').last.body, 'See you at eight?');
  }
});

test('pages and the state have the content of REST', async () => {
  for (const body of ['1', '2', '3']) await mobile.publish('a/b', body, { key: 'k', headers: { n: body } });
  const { messages, state } = await data(`{
    messages(topic: "a/b", before: "end", limit: 2, after: null) { items { id seq } next resume token }
    state(topic: "a/b") { items { body key headers contentType } }
  }`);
  const page = await (await mobile.call('/topics/a%2Fb/messages?before=end&limit=2')).json();
  assert.deepEqual(messages, { ...page, items: page.items.map(({ id, seq }) => ({ id, seq })) });
  assert.deepEqual(state.items, [
    { body: '3', key: 'k', headers: { n: '3' }, contentType: 'text/plain; charset=utf-8' },
  ]);
});

test('each item of an outbox has its own result, and a repeated one is stored once', async () => {
  const valid = { topic: 'out', body: 'x', idempotencyKey: 'out', key: null, headers: { a: 'b' } };
  const items = [valid, { ...valid, topic: 'not valid' }];
  const outcomes = async (atomic) =>
    (await data(outbox, { items, atomic })).sendOutbox.results.map(({ error, duplicate }) => error?.code ?? duplicate);
  assert.deepEqual(await outcomes(true), ['INVALID_TOPIC', 'INVALID_TOPIC']);
  assert.deepEqual(await outcomes(false), [false, 'INVALID_TOPIC']);
  assert.deepEqual(await outcomes(null), [true, 'INVALID_TOPIC']);
});

test('errors have the codes and limits of the web API', async () => {
  const many = (count, field) => `{ ${Array.from({ length: count }, (_, i) => `a${i}: ${field}`).join(' ')} }`;
  const writer = mobile.identity({ scopes: ['messages:post'] });
  for (const [code, query, headers] of [
    ['GRAPHQL_PARSE_FAILED', '{'],
    ['GRAPHQL_VALIDATION_FAILED', 'subscription { sync { more } }'],
    ['QUERY_TOO_COMPLEX', many(31, '__typename')],
    ['QUERY_TOO_COMPLEX', many(13, 'sync(limit: 100) { items { id body at } }')],
    ['QUERY_TOO_COMPLEX', many(5, 'overview(limit: 100) { next }')],
    ['FORBIDDEN', '{ sync { more } }', writer],
    ['INVALID_ARGUMENT', '{ sync(limit: -1) { more } }'],
    ['INVALID_ARGUMENT', '{ sync(topics: ["a,b"]) { more } }'],
    ['INVALID_ARGUMENT', '{ overview(topics: []) { next } }'],
    ['INVALID_ARGUMENT', '{ messages(topic: "a", after: "x", before: "end") { next } }'],
    ['INVALID_TOPIC', '{ messages(topic: "a b") { next } }'],
    ['INVALID_CURSOR', '{ sync(since: "now") { more } }'],
  ]) {
    const { errors } = await (await send(query, {}, headers)).json();
    assert.equal(errors?.[0].extensions.code, code, query);
  }
  assert.equal((await fetch(url(), post({ query: '{ __typename }' }))).ok, false);
  assert.equal((await data(getIntrospectionQuery())).__schema.subscriptionType, null);
  const mutation = new URLSearchParams({ query: 'mutation { sendOutbox(items: []) { token } }' });
  assert.equal((await fetch(`${url()}?${mutation}`, { headers: mobile.identity() })).status, 405);
});

test('an end user has one quota for parsing in REST and GraphQL', async () => {
  const eve = mobile.identity({ subject: 'eve', scopes: ['messages:read:rooms/*', 'messages:post:rooms/*'] });
  const rest = async () => (await mobile.call('/outbox', post({ items: Array(19_000).fill(1) }, eve))).text();
  const graphql = async () => (await send(`{ __typename ${'#'.repeat(400_000)}\n unknown }`, {}, eve)).text();
  // A new second may begin between two requests.
  const responses = await Array.fromAsync({ length: 3 }, async () => [
    await graphql(),
    await rest(),
    await graphql(),
    await rest(),
  ]);
  assert.match(responses[0][0], /GRAPHQL_VALIDATION_FAILED/);
  for (const place of [2, 3]) assert.match(responses.map((round) => round[place]).join(), /parsingPerSecond/);
});

test('a page that GraphQL has cached is the same for other members, also by REST, and empty for outsiders', async () => {
  await data(outbox, { items: [{ topic: 'shared', body: 'é'.repeat(2_000), idempotencyKey: 'shared' }] });
  const reader = (subject, topic) => mobile.identity({ subject, scopes: [`messages:read:${topic}`] });
  const read = (identity) => data('{ messages(topic: "shared") { next resume items { id body } } }', {}, identity);
  const pageCalls = () => mobile.cluster.nodes[0].requests.filter((one) => one.url.includes('/shared/')).length;
  const cold = await read(reader('ada', 'shared'));
  const bob = reader('bob', 'share*');
  await until('a page comes from the cache', async () => {
    const calls = pageCalls();
    assert.deepEqual(await read(bob), cold);
    return pageCalls() === calls;
  });
  assert.deepEqual((await read(reader('eve', 'other'))).messages.items, []);

  const calls = pageCalls();
  for (const encoding of ['br', 'gzip', 'identity', 'br', 'gzip']) {
    const headers = { ...bob, 'accept-encoding': encoding };
    const head = await mobile.call('/topics/~/messages?topic=shared', { method: 'HEAD', headers });
    const response = await mobile.call('/topics/~/messages?topic=shared', { headers });
    assert.equal(response.headers.get('content-encoding') ?? 'identity', encoding);
    assert.equal(head.headers.get('content-length'), response.headers.get('content-length'));
    assert.equal((await response.json()).items[0].body, cold.messages.items[0].body);
  }
  assert.ok(calls > 0);
  assert.equal(pageCalls(), calls);
});

test("null for a variable with a default is the caller's mistake where a value is required", async () => {
  for (const query of [
    'query ($v: String = "a") { messages(topic: $v) { items { body } } }',
    'query ($v: Boolean = true) { messages(topic: "a") { items @include(if: $v) { body } } }',
  ]) {
    const [{ extensions }] = (await (await send(query, { v: null })).json()).errors;
    assert.deepEqual(extensions, { code: 'GRAPHQL_VALIDATION_FAILED', retryable: false }, query);
  }
});
