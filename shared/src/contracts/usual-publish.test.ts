import assert from 'node:assert/strict';
import test from 'node:test';
import { publishRequestSchema } from './node-api.ts';
import { usualPublish } from './usual-publish.ts';

const message = { topic: 'a/b', body: 'ä' };
const surrogate = '\ud800';

test('a usual publish is decoded as by the schema, which gets all others', () => {
  const full = { ...message, contentType: 'text/plain; charset=utf-8', headers: {}, key: 'k', idempotencyKey: 'i' };
  const usual = [{ messages: [message] }, { messages: [message, full], acks: 3, timeoutMs: 0 }];
  for (const request of usual) assert.deepEqual(usualPublish(request), publishRequestSchema.parse(request));
  const messages = [
    ...['', 'a b', 'a'.repeat(201), 1, undefined].map((topic) => ({ ...message, topic })),
    ...[surrogate, null, undefined].map((body) => ({ ...message, body })),
    ...['', 'k'.repeat(257), surrogate, null].map((key) => ({ ...message, key })),
    ...['', 'k'.repeat(129), surrogate].map((idempotencyKey) => ({ ...message, idempotencyKey })),
    ...[[], null, 'x', JSON.parse('{"__proto__": "x"}'), { X: 'y' }].map((headers) => ({ ...message, headers })),
    { ...message, other: 1 },
    { ...message, contentType: 'none' },
    null,
    [],
  ];
  const requests = [
    ...messages.map((one) => ({ messages: [message, one] })),
    ...[0, 65, 1.5, '1', null].map((acks) => ({ messages: [message], acks })),
    ...[-1, 30_001, '1'].map((timeoutMs) => ({ messages: [message], timeoutMs })),
    { messages: [] },
    { messages: Array(257).fill(message) },
    { messages: [message], other: undefined },
    null,
    [],
  ];
  for (const request of requests) {
    assert.equal(publishRequestSchema.safeParse(request).success, false, JSON.stringify(request));
    assert.equal(usualPublish(request), undefined, JSON.stringify(request));
  }
  assert.equal(usualPublish({ messages: [{ ...message, headers: { a: 'b' } }] }), undefined);
});
