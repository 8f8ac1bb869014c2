import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect } from '../connect.ts';

test('the size of a page can be given as text', async () => {
  const sent = [];
  const fetch = async (_url, { body }) => {
    sent.push(JSON.parse(body).variables);
    return Response.json({ data: { messages: { edges: [], pageInfo: {}, consistencyToken: 'AQAA' } } });
  };
  const client = connect({ url: 'http://gateway.invalid', token: 'token', fetch });
  for (const options of [{ first: '5' }, { last: '20' }, { last: 'many' }]) await client.messages('news', options);
  assert.deepEqual(
    sent.map(({ first, last }) => first ?? last),
    [5, 20, 'many'],
  );
});
