import assert from 'node:assert/strict';
import { test } from 'node:test';
import { operations } from '@grapevine/shared/contracts/operations.ts';
import { TestNode } from '@grapevine/test/fixtures/nodes/test-node.ts';

const schema = { type: 'string', pattern: '[a-z0-9.]{1,64}@[a-z0-9.]{1,255}' };
const costly = JSON.stringify('a'.repeat(250_000));
const message = { topic: 'mail', key: 'to', body: costly };

const requests = {
  publish: () => [operations.publish.path, { messages: [message] }],
  publishIf: (i) => [operations.publishIf.path, { message: { ...message, idempotencyKey: `${i}` }, newest: null }],
  checkBody: () => ['/v1/schemas/mail/check', { body: costly }],
};

for (const [name, requestOf] of Object.entries(requests)) {
  test(`a principal whose bodies are costly to check has to pause, and others do not: ${name}`, async () => {
    await using node = await TestNode.start();
    await node.service.schemas.set('operator', { pattern: 'mail', schema, acks: 1, timeoutMs: 0 });
    const responses = await Promise.all([1, 2, 3, 4].map((i) => node.post(...requestOf(i))));
    assert.deepEqual(new Set(responses.map(({ body }) => body.code)), new Set(['SCHEMA_MISMATCH', 'RATE_LIMITED']));
    const messages = [{ topic: 'mail', body: '"ada@a.example"', contentType: 'application/json', headers: {} }];
    assert.ok((await node.service.publish('another', { messages, acks: 1, timeoutMs: 0 })).acknowledged);
  });
}
