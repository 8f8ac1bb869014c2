import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeRequest } from '@grapevine/shared/contracts/encode-request.ts';
import { operations } from '@grapevine/shared/contracts/operations.ts';
import { scopes } from '@grapevine/shared/contracts/scopes.ts';
import { vouched } from '@grapevine/test/fixtures/nodes/node-http.ts';
import { TestNode } from '@grapevine/test/fixtures/nodes/test-node.ts';

test('every operation requires an identity and its scope, before anything else is checked', async () => {
  await using node = await TestNode.start();
  for (const [name, { method, path, scope }] of Object.entries(operations)) {
    const statusWith = async (headers) => (await fetch(`${node.url}${path}?odd=1`, { method, headers })).status;
    const others = scopes.filter((one) => ![scope].flat().includes(one));
    const statuses = [await statusWith({}), await statusWith(vouched(others)), await statusWith(vouched())];
    assert.deepEqual(statuses, [401, scope === 'perItem' ? 400 : 403, 400], name);
  }
});

test('the members of a request go to its path, query and body', () => {
  const encoded = [
    encodeRequest('readPage', { topic: 'orders/eu', limit: 5, key: 'a&b', after: undefined }),
    encodeRequest('sync', { topics: ['a', 'b'], erasures: false, newestPerKey: true }),
    encodeRequest('sync', { topics: [] }),
    encodeRequest('lease', { group: 'mails', waitMs: 10 }),
    encodeRequest('setSchema', { pattern: 'a/*', consistency: 'token' }),
  ];
  assert.deepEqual(encoded, [
    { method: 'GET', path: '/v1/topics/orders%2Feu/messages?limit=5&key=a%26b' },
    { method: 'GET', path: '/v1/sync?topics=a%2Cb&newestPerKey=true' },
    { method: 'GET', path: '/v1/sync' },
    { method: 'POST', path: '/v1/queues/mails/lease', body: '{"waitMs":10}' },
    { method: 'POST', path: '/v1/schemas?consistency=token', body: '{"pattern":"a/*"}' },
  ]);
});
