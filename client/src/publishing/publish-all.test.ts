import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from '@grapevine/test/fixtures/fast-check.ts';
import { connect } from '../connect.ts';

/** A client whose server has the outbox's limits and rules. The queue of a message with the body `full` is full. */
function setUp(maxCharacters = Number.POSITIVE_INFINITY) {
  const server = { stored: [], requests: 0 };
  const fetch = async (_url, { body, headers }) => {
    server.requests++;
    const { items } = JSON.parse(body);
    if (body.length > maxCharacters) return Response.json({ code: 'PAYLOAD_TOO_LARGE' }, { status: 413 });
    if (items.length < 1 || items.length > 100) return Response.json({ code: 'INVALID_ARGUMENT' }, { status: 400 });
    const outcomes = outcomesOf(items, headers['grapevine-in-order'] === 'true');
    server.stored.push(...outcomes.filter(isId));
    const resultOf = (code) => (isId(code) ? { id: code } : { error: { code, retryable: code === 'QUEUE_FULL' } });
    return Response.json({ results: outcomes.map(resultOf) });
  };
  return { server, client: connect({ url: 'http://gateway.invalid', token: 'token', fetch }) };
}

const isId = (outcome) => /^\d+$/.test(outcome);
const outcomeOf = ({ id, error }) => id ?? error.code;
const numbered = (length) => Array.from({ length }, (_, i) => ({ topic: 'a', body: 'x', idempotencyKey: `${i}` }));

/** What one request without limits returns: for each message its idempotency key as id, or the code of its error. */
function outcomesOf(messages, inOrder) {
  const full = new Set();
  return messages.map(({ topic, body, idempotencyKey }) => {
    if (body === 'full') full.add(topic);
    if (full.has(topic) || (inOrder && full.size > 0)) return 'QUEUE_FULL';
    return body === 'invalid' ? 'SCHEMA_MISMATCH' : idempotencyKey;
  });
}

test('any number of messages get the results of one request', async () => {
  const body = fc.oneof({ arbitrary: fc.constant('x'), weight: 100 }, fc.constant('full'), fc.constant('invalid'));
  const contents = fc.array(fc.record({ topic: fc.constantFrom('a', 'b', 'c'), body }), {
    maxLength: 350,
    size: 'max',
  });
  const limit = fc.constantFrom(2_000, undefined);
  await fc.assert(
    fc.property(contents, fc.boolean(), limit, async (all, inOrder, maxCharacters) => {
      const { server, client } = setUp(maxCharacters);
      const messages = all.map((content, i) => ({ ...content, idempotencyKey: `${i}` }));
      const expected = outcomesOf(messages, inOrder);
      assert.deepEqual((await client.publishAll(messages, { inOrder })).map(outcomeOf), expected);
      assert.deepEqual(server.stored, expected.filter(isId));
    }),
    { numRuns: 50 },
  );
});

test('requests are as full as the API allows', async () => {
  const { server, client } = setUp();
  await client.publishAll(numbered(300));
  assert.equal(server.requests, 3);
});

test('a message that is too large for any request does not affect the others', async () => {
  const messages = numbered(3).with(1, { topic: 'a', body: 'x'.repeat(2_000) });
  assert.deepEqual((await setUp(2_000).client.publishAll(messages)).map(outcomeOf), ['0', 'PAYLOAD_TOO_LARGE', '2']);
});

test('an atomic call is never split', async () => {
  await assert.rejects(setUp().client.publishAll(numbered(101), { atomic: true }), { code: 'INVALID_ARGUMENT' });
  await assert.rejects(setUp(2_000).client.publishAll(numbered(100), { atomic: true }), { code: 'PAYLOAD_TOO_LARGE' });
});
