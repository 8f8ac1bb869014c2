import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect } from '../connect.ts';
import { tokenOfEntry } from './consistency.ts';

const token = tokenOfEntry('a'.repeat(32), 0);
const page = { edges: [], pageInfo: {}, consistencyToken: token };
const data = { messages: page, topics: page, messageCount: {}, message: null, inclusionProof: null };

test('every read requires what the client has published', async () => {
  const required = [];
  const fetch = async (_url, { headers, body }) => {
    const { items, variables } = JSON.parse(body);
    if (items) return Response.json({ results: [{ id: '1' }], token });
    required.push(variables.consistencyToken ?? headers['grapevine-consistency']);
    return Response.json({ data });
  };
  const client = connect({ url: 'http://gateway.invalid', token: 'token', fetch });
  await client.publish('news', 'mine');
  for (const read of ['messages', 'state', 'count', 'message', 'proof', 'topics']) {
    await client[read]('news');
    assert.deepEqual(required.splice(0), [token], read);
  }
});
