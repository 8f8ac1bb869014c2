import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { operations } from '@grapevine/shared/contracts/operations.ts';
import { codeOf, vouched } from '@grapevine/test/fixtures/nodes/node-http.ts';
import { TestNode } from '@grapevine/test/fixtures/nodes/test-node.ts';

const schema = { properties: { to: { type: 'string', pattern: '[a-z0-9.]{1,64}@[a-z0-9.]{1,255}' } } };
const costly = JSON.stringify({ to: 'a'.repeat(250_000) });
const userScopes = ['messages:read:mail', 'messages:post:mail'];

const requests = {
  publish: (body) => [operations.publish.path, { messages: [{ topic: 'mail', body }] }],
  publishIf: (body) => {
    const message = { topic: 'mail', key: 'to', body, idempotencyKey: 'first' };
    return [operations.publishIf.path, { message, newest: null }];
  },
  checkBody: (body) => ['/v1/schemas/mail/check', { body }],
};

let node: TestNode;
before(async () => {
  node = await TestNode.start();
  await node.service.schemas.set('operator', { pattern: 'mail', schema, acks: 1, timeoutMs: 0 });
});
after(() => node.stop());

/** Sends the body twice at once, so that no time passes between the checks. Returns the codes in alphabetical order. */
async function codesOf(requestOf, body, headers) {
  const responses = await Promise.all([1, 2].map(() => node.post(...requestOf(body), headers)));
  return responses.map(codeOf).sort();
}

for (const [name, requestOf] of Object.entries(requests)) {
  test(`an end user has to pause after a costly check: ${name}`, async () => {
    assert.deepEqual(await codesOf(requestOf, costly, vouched(userScopes, name)), ['RATE_LIMITED', 'SCHEMA_MISMATCH']);
  });
}

test('numbers that are longer when they are parsed make no steps free', async () => {
  const padded = `{"to":"${'a'.repeat(75_000)}","padding":[${Array(35_000).fill('1e20')}]}`;
  const [refusal] = await codesOf(requests.publish, padded, vouched(userScopes, 'padder'));
  assert.equal(refusal, 'RATE_LIMITED');
});

test('a service never has to pause', async () => {
  const codes = await codesOf(requests.publish, costly, vouched(['messages:write'], 'bridge'));
  assert.deepEqual(codes, ['SCHEMA_MISMATCH', 'SCHEMA_MISMATCH']);
});
