import assert from 'node:assert/strict';
import { test } from 'node:test';
import { identityHeader } from '@grapevine/shared/contracts/headers.ts';
import { codeOf, vouched } from '@grapevine/test/fixtures/nodes/node-http.ts';
import { TestNode } from '@grapevine/test/fixtures/nodes/test-node.ts';

const path = (pattern, rest = '') => `/v1/schemas/${encodeURIComponent(pattern)}${rest}`;
const order = { type: 'object', required: ['crates'] };

async function startWith(schemas) {
  const node = await TestNode.start();
  for (const [pattern, schema] of Object.entries(schemas)) {
    assert.equal((await node.post('/v1/schemas', { pattern, schema })).status, 201);
  }
  return node;
}

test('sets versions, and removes them', async () => {
  await using node = await startWith({ 'orders/*': order });
  const set = async (request) => {
    const { status, body } = await node.post('/v1/schemas', { pattern: 'orders/*', ...request });
    return [status, body.version ?? body.code];
  };
  assert.deepEqual(await set({ schema: { required: ['crates'], type: 'object' } }), [201, 1], 'nothing has changed');
  assert.deepEqual(await set({ schema: { type: 'object' } }), [201, 2]);
  assert.deepEqual(await set({}), [201, 3]);
  assert.deepEqual(await set({}), [201, 3]);
  assert.equal(codeOf(await node.get(path('orders/*'))), 'NOT_FOUND');
  assert.deepEqual(await set({ schema: true }), [201, 4]);
  assert.deepEqual(await set({ pattern: 'unknown' }), [404, 'NOT_FOUND']);
  assert.deepEqual(await set({ schema: { type: 'x' } }), [400, 'SCHEMA_INVALID']);
  const nested = JSON.parse(`${'{"not":'.repeat(20_000)}{}${'}'.repeat(20_000)}`);
  for (const schema of [[], null, nested, { title: 'x'.repeat(70_000) }]) {
    const text =
      schema === nested
        ? `{"pattern":"a","schema":${'{"not":'.repeat(20_000)}{}${'}'.repeat(20_000)}}`
        : { pattern: 'a', schema };
    assert.equal(codeOf(await node.post('/v1/schemas', text)), 'INVALID_ARGUMENT');
  }
});

test('only administrators set schemas, and who may read or write a topic reads its schema', async () => {
  await using node = await startWith({ 'orders/*': order, 'plans/*': order });
  const everything = ['messages:read', 'messages:write', 'messages:erase', 'cluster:read'];
  const refused = await node.post('/v1/schemas', { pattern: 'a', schema: true }, vouched(everything));
  assert.equal(codeOf(refused), 'FORBIDDEN');
  const writer = vouched(['messages:write:orders/eu']);
  const list = await node.get('/v1/schemas', writer);
  assert.deepEqual(
    list.body.items.map(({ pattern }) => pattern),
    ['orders/*'],
  );
  assert.deepEqual((await node.get(path('orders/eu'), writer)).body.schema, order);
  assert.deepEqual((await node.get(path('orders/*'), writer)).body.schema, order);
  for (const hidden of ['plans/*', 'plans/a', 'orders/us']) {
    const known = await node.get(path(hidden), writer);
    const check = await node.post(path(hidden, '/check'), { body: '{}' }, writer);
    assert.deepEqual([codeOf(known), codeOf(check)], ['NOT_FOUND', 'NOT_FOUND'], hidden);
  }
  assert.equal(codeOf(await node.get('/v1/schemas', vouched(['cluster:admin']))), 'FORBIDDEN');
});

test('checks a message without publishing it', async () => {
  await using node = await startWith({ 'orders/*': order });
  const check = (body) => node.post(path('orders/eu', '/check'), { body });
  assert.equal((await check('{"crates": 4}')).body.version, 1);
  assert.partialDeepStrictEqual((await check('{}')).body, { code: 'SCHEMA_MISMATCH', pointer: '' });
  assert.match((await check('\ufeff{"crates": 4}')).body.detail, /byte-order mark/);
  assert.equal(node.service.views.count(), 1, 'only the record of the schema');
});

test('a message that does not match is rejected alone, among those of several callers', async () => {
  await using node = await startWith({ 'orders/*': order });
  const publishes = ['{"crates":1}', 'text', '{"crates":2}'].map((body) => {
    return { identity: vouched()[identityHeader], request: { messages: [{ topic: 'orders/eu', body }] } };
  });
  const { responses } = (await node.post('/v1/publishes', { publishes })).body;
  assert.deepEqual(
    responses.map(({ status }) => status),
    [201, 422, 201],
  );
  assert.equal(responses[1].body.code, 'SCHEMA_MISMATCH');
});

test('an empty body with a key needs no schema, because it ends what the key names', async () => {
  await using node = await startWith({ 'orders/*': order });
  const publish = (message) => node.post('/v1/messages', { messages: [{ topic: 'orders/eu', ...message }] });
  assert.equal((await publish({ body: '', key: 'order-1' })).status, 201);
  assert.equal(codeOf(await publish({ body: '' })), 'SCHEMA_MISMATCH');
});

test('warns of unknown keywords, even if the schema is the current one', async () => {
  await using node = await startWith({});
  for (let i = 0; i < 2; i++) {
    const { body } = await node.post('/v1/schemas', { pattern: 'a', schema: { requird: ['b'] } });
    assert.deepEqual(body.warnings, ['/requird: the keyword "requird" is unknown and checks nothing.']);
  }
});

test('a body that is too large to publish does not pass the check', async () => {
  await using node = await startWith({ a: true });
  const body = JSON.stringify('é'.repeat(128 * 1024));
  assert.equal(codeOf(await node.post(path('a', '/check'), { body })), 'PAYLOAD_TOO_LARGE');
});

test('refuses a schema that would be invalid as its record stores it', async () => {
  await using node = await startWith({});
  for (const schema of ['{"maximum":1e999}', '{"multipleOf":1e999}', '{"__proto__":{},"$ref":"#/__proto__"}']) {
    const response = await node.post('/v1/schemas', `{"pattern":"a","schema":${schema}}`);
    assert.equal(codeOf(response), 'SCHEMA_INVALID', schema);
  }
});
