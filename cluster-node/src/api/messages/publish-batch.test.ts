import assert from 'node:assert/strict';
import test from 'node:test';
import { identityHeader } from '@grapevine/shared/contracts/headers.ts';
import { publishResponseSchema } from '@grapevine/shared/contracts/messages/publish.ts';
import { publishBatchResponseSchema } from '@grapevine/shared/contracts/messages/publish-batch.ts';
import { problemSchema } from '@grapevine/shared/contracts/problem.ts';
import type { GrantedScope } from '@grapevine/shared/contracts/scopes.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { codeOf, vouched } from '@grapevine/test/fixtures/nodes/node-http.ts';
import { TestNode } from '@grapevine/test/fixtures/nodes/test-node.ts';

function publishOf(
  subject: string,
  messages: readonly object[],
  granted: readonly GrantedScope[] = ['messages:write'],
) {
  const identity = vouched(granted, subject)[identityHeader];
  return { identity, requestId: `of-${subject}`, request: { messages } };
}

async function publishAll(node: TestNode, publishes: readonly object[]) {
  const answer = await node.post('/v1/publishes', { publishes });
  assert.equal(answer.status, 200, answer.text);
  return publishBatchResponseSchema.parse(answer.body).responses;
}

test('each publish in a batch is accepted or rejected by itself, under the name of its caller', async () => {
  await using node = await TestNode.start();
  const valid = { topic: 'news', body: 'x' };
  const responses = await publishAll(node, [
    publishOf('ann', [valid, valid]),
    publishOf('bob', [{ topic: 'not allowed', body: 'x' }]),
    publishOf('cy', [valid], ['messages:read']),
    publishOf('eve', [valid], ['messages:write:weather']),
    { identity: 'forged', request: { messages: [valid] } },
    publishOf('dan', [valid]),
  ]);
  assert.deepEqual(
    responses.map(({ status }) => status),
    [201, 400, 403, 403, 401, 201],
  );
  assert.equal(publishResponseSchema.parse(responses[0]?.body).results.length, 2);
  const problem = problemSchema.parse(responses[1]?.body);
  assert.deepEqual([problem.code, problem.requestId], ['INVALID_TOPIC', 'of-bob']);
  assert.deepEqual(
    (await node.get('/v1/sync')).body.items.map(({ author }) => author),
    ['ann', 'ann', 'dan'],
  );
});

test('a message that the store rejects fails only its own publish, which learns its index', async (t) => {
  await using node = await TestNode.start();
  const store = node.service.publish.bind(node.service);
  t.mock.method(node.service, 'publish', async (author, request) => {
    const message = request.messages.findIndex(({ body }) => body === 'bad');
    if (message === -1) return await store(author, request);
    throw new GrapevineError('SCHEMA_MISMATCH', 'It is bad.', { extensions: { pointer: '/a', message } });
  });
  const ann = publishOf('ann', []);
  const publishes = [['a', 'b'], ['c', 'bad'], ['d'], ['bad']].map((bodies) => ({
    ...ann,
    request: { messages: bodies.map((body) => ({ topic: 'news', body })) },
  }));
  const responses = await publishAll(node, publishes);
  assert.deepEqual(
    responses.map(({ body }) => body.results?.length ?? `${body.code} ${body.pointer} ${body.message}`),
    [2, 'SCHEMA_MISMATCH /a 1', 1, 'SCHEMA_MISMATCH /a 0'],
  );
  assert.deepEqual(
    (await node.get('/v1/sync')).body.items.map(({ body }) => body),
    ['a', 'b', 'd'],
  );
});

test('a publish in a batch gets the same error as a single one', async (t) => {
  await using node = await TestNode.start();
  t.mock.method(node.service, 'publish', () =>
    Promise.reject(new GrapevineError('OVERLOADED', 'The queue is full.', { retryAfterSeconds: 3 })),
  );
  const request = { messages: [{ topic: 'news', body: 'x' }] };
  const alone = await node.post('/v1/messages', request);
  const [batched] = await publishAll(node, [publishOf('ann', request.messages)]);
  assert.deepEqual(
    { ...problemSchema.parse(batched?.body), requestId: undefined },
    { ...problemSchema.parse(alone.body), requestId: undefined },
  );
  assert.deepEqual([batched?.status, batched?.retryAfter], [alone.status, alone.headers.get('retry-after')]);

  t.mock.method(node.service, 'publish', () => Promise.reject(new TypeError('a secret')));
  const [unexpected] = await publishAll(node, [publishOf('ann', request.messages)]);
  assert.equal(unexpected?.status, 500);
  assert.doesNotMatch(JSON.stringify(unexpected), /secret/);
  assert.ok(node.logged.some((line) => line.includes('a secret') && line.includes('of-ann')));
});

test('rejects batches without an identity, without publishes, and with too many', async () => {
  await using node = await TestNode.start();
  const one = publishOf('ann', [{ topic: 'news', body: 'x' }]);
  const anonymous = await node.send('/v1/publishes', { method: 'POST', body: '{}' });
  assert.equal(codeOf(anonymous), 'UNAUTHENTICATED');
  for (const publishes of [[], Array(257).fill(one), 'x']) {
    assert.equal(codeOf(await node.post('/v1/publishes', { publishes })), 'INVALID_ARGUMENT');
  }
});

test('each publish in a batch counts as a request in the metrics', async () => {
  await using node = await TestNode.start();
  const one = publishOf('ann', [{ topic: 'news', body: 'x' }]);
  await publishAll(node, [one, one, one]);
  const { text } = await node.get('/metrics');
  const count = /http_request_duration_seconds_count\{(?=[^}]*route="\/v1\/messages")(?=[^}]*status="201")[^}]*\} 3\n/;
  assert.match(text, count);
});
