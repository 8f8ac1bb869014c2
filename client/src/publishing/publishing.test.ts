import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { connect } from '../connect.ts';

/** A client whose server responds with these results, one for each request. */
function clientWith(...results) {
  const sent = [];
  const fetch = async (_url, { body }) => {
    sent.push(...JSON.parse(body).items);
    return Response.json({ results: [results.shift()] });
  };
  return { sent, client: connect({ url: 'http://gateway.invalid', token: 'token', fetch }) };
}

test('publish throws the error of its message', async () => {
  const { client } = clientWith({ error: { code: 'SCHEMA_MISMATCH', detail: 'Expected crates.', retryable: false } });
  await assert.rejects(client.publish('orders', {}), { code: 'SCHEMA_MISMATCH', message: 'Expected crates.' });
});

test('publish sends the same message again after an error of it that a retry can solve', async (context) => {
  context.mock.timers.enable({ apis: ['setTimeout'] });
  const { client, sent } = clientWith({ error: { code: 'OVERLOADED', retryable: true } }, { id: 'a', heldBy: 2 });
  let isDone = false;
  const published = client.publish('orders', {}).finally(() => {
    isDone = true;
  });
  published.catch(() => undefined);
  for (; !isDone; await turn()) context.mock.timers.tick(250);
  assert.deepEqual(await published, { id: 'a', heldBy: 2 });
  assert.deepEqual(sent, [sent[0], sent[0]]);
});
