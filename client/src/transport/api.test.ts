import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect } from '../connect.ts';

const url = 'http://gateway.invalid';
const noTopics = { data: { topics: { edges: [], pageInfo: { hasNextPage: false } } } };
const forbidden = { errors: [{ message: 'Not for you.', extensions: { code: 'FORBIDDEN' } }] };

/**
 * A client whose function for tokens returns or throws `issued`, one by one. Its server lets the tokens in `allowed`
 * read.
 */
function clientWith(issued, allowed) {
  const sent = [];
  const token = () => {
    const next = issued.shift() ?? assert.fail('asked for a token too often');
    if (next instanceof Error) throw next;
    return next;
  };
  const fetch = async (_url, { headers }) => {
    sent.push(headers.authorization.slice('Bearer '.length));
    return Response.json(allowed.includes(sent.at(-1)) ? noTopics : forbidden);
  };
  return { sent, client: connect({ url, token, fetch }) };
}

test('calls that are forbidden share one new token', async () => {
  const { client, sent } = clientWith(['narrow', 'wide'], ['wide']);
  await Promise.all([client.topics(), client.topics()]);
  assert.deepEqual(sent, ['narrow', 'narrow', 'wide', 'wide']);
});

test('a call that the new token does not permit either fails', async () => {
  const { client, sent } = clientWith(['first', 'second', 'third'], ['third']);
  await assert.rejects(client.topics(), { code: 'FORBIDDEN' });
  assert.deepEqual(sent, ['first', 'second']);
});

test('if there is no other token, a forbidden call fails at once, and the token stays in use', async () => {
  for (const next of ['only', new Error('The server for tokens is down.')]) {
    const allowed = [];
    const { client, sent } = clientWith(['only', next], allowed);
    await assert.rejects(client.topics(), { code: 'FORBIDDEN' });
    allowed.push('only');
    await client.topics();
    assert.deepEqual(sent, ['only', 'only']);
  }
});

test('a publish that a proxy or the gateway does not pass on fails with the path and the cause', async () => {
  const responses = [
    new Response('<h1>Not Found</h1>', { status: 404 }),
    new Response('<h1>Not Allowed</h1>', { status: 405 }),
    Response.json({ error: 'forbidden' }, { status: 403 }),
    Response.json({ code: 'NOT_FOUND', detail: 'No route has this path.' }, { status: 404 }),
  ];
  for (const response of responses) {
    const client = connect({ url, token: 'token', fetch: async () => response });
    const message = /gateway\.invalid\/mobile\/v1\/outbox responded with status 40\d.* have a route for this path\.$/;
    await assert.rejects(client.publish('orders', 'x'), { message, retryable: false });
  }
});
