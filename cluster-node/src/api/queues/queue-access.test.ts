import assert from 'node:assert/strict';
import { test } from 'node:test';
import { vouched } from '@grapevine/test/fixtures/nodes/node-http.ts';
import { TestNode } from '@grapevine/test/fixtures/nodes/test-node.ts';

const receipt = `${'0'.repeat(32)}.0.1.1.1`;
const requests = [
  { method: 'lease', path: '/lease', body: {}, status: 403 },
  { method: 'lease', path: '/work', body: { settlements: [{ outcome: 'done', receipt }] }, status: 200 },
  { method: 'inspect', path: '', status: 403 },
];

for (const { method, path, body, status } of requests) {
  test(`/v1/queues/GROUP${path} shows nothing of a topic that the group gets while the request waits`, async (t) => {
    await using node = await TestNode.start();
    const messages = [{ topic: 'salaries', body: 'secret', key: 'secret' }];
    await node.publish({ messages });
    const { queues } = node;
    const original = queues[method].bind(queues);
    t.mock.method(queues, method, async (...args) => {
      await queues.define('mine', { topics: ['salaries'] });
      return original(...args);
    });
    const headers = { 'content-type': 'application/json', ...vouched(['queues:work:mine', 'messages:read:mine']) };
    const post = body === undefined ? {} : { method: 'POST', body: JSON.stringify(body) };
    const response = await fetch(`${node.url}/v1/queues/mine${path}`, { headers, ...post });
    assert.doesNotMatch(await response.text(), /secret/);
    assert.equal(response.status, status);
    assert.equal((await queues.inspect('mine', { limit: 1 })).inFlight, 0);
  });
}
