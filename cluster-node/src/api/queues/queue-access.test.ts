import assert from 'node:assert/strict';
import { test } from 'node:test';
import { vouched } from '@grapevine/test/fixtures/nodes/node-http.ts';
import { TestNode } from '@grapevine/test/fixtures/nodes/test-node.ts';
import { cancelAccess, jobAccess, mayLimitDepth, requireGroupAccess, requireInspection } from './queue-access.ts';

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

const ada = (scopes) => ({ subject: 'ada', scopes: scopes.split(' ') });

test('a refusal names the missing scope, but no topic other than the name of the group', () => {
  for (const [check, scopes, topics, needed] of [
    [requireGroupAccess, 'queues:work:mail messages:read', ['mail']],
    [requireGroupAccess, 'cluster:inspect messages:read', ['mail'], 'queues:work:mail'],
    [requireGroupAccess, 'queues:work messages:read:news', ['mail', 'news'], 'messages:read:mail'],
    [requireGroupAccess, 'queues:work messages:read:mail', ['mail', 'news'], 'messages:read:TOPIC for each'],
    [requireInspection, 'cluster:inspect messages:read', ['mail']],
    [requireInspection, 'cluster:inspect', ['mail'], 'messages:read:mail'],
    [requireInspection, 'messages:read', ['mail'], 'queues:work:mail'],
  ]) {
    const run = () => check(ada(scopes), 'mail', topics);
    if (needed === undefined) run();
    else assert.throws(run, { code: 'FORBIDDEN', message: new RegExp(`it needs ${needed}\\.$`) });
  }
});

test('limiting the depth for a topic requires writing to it, or working on its group', () => {
  const scopes = ['messages:write:mail', 'queues:work:mail', 'messages:post messages:read queues:work:other'];
  assert.deepEqual(
    scopes.map((some) => mayLimitDepth(ada(some), 'mail')),
    [true, true, false],
  );
});

test('who may see a job, and who may cancel it', () => {
  const [own, other] = ['ada', 'bob'].map((author) => ({ topic: 'mail', author }));
  const worker = 'queues:work messages:read:mail';
  const cases = [
    // Scopes, group, whether the group keeps results, job, and the caller's rights.
    [worker, 'mail', false, other, 'see, cancel'],
    [worker, 'mail', false, { topic: 'news', author: 'bob' }, 'none'],
    [worker, 'mail', false, {}, 'none'],
    ['queues:work messages:read', 'mail', false, {}, 'see'],
    ['queues:work', 'mail', false, other, 'none'],
    ['messages:read', 'mail', false, other, 'none'],
    ['cluster:inspect messages:read', 'mail', true, other, 'see, FORBIDDEN'],
    ['messages:write', 'mail', false, own, 'see, cancel'],
    ['messages:write', 'mail', false, other, 'none'],
    ['messages:write', 'audit', true, own, 'see, FORBIDDEN'],
    ['messages:write', 'mail.dead', true, { ...own, topic: 'mail.dead' }, 'see, FORBIDDEN'],
    ['messages:post', 'mail', true, own, 'see, cancel'],
    ['messages:post', 'mail', false, own, 'see, FORBIDDEN'],
    ['messages:post queues:work', 'mail', false, own, 'see, FORBIDDEN'],
    ['messages:post messages:read', 'mail', false, own, 'see, FORBIDDEN'],
    ['messages:post', 'audit', false, own, 'none'],
    ['messages:post', 'audit', true, own, 'see, FORBIDDEN'],
    ['messages:post:news', 'mail', true, own, 'none'],
    ['messages:post', 'mail', true, { topic: 'mail' }, 'see'],
    ['messages:post', 'mail', true, { topic: 'news' }, 'none'],
    ['messages:post', 'mail', true, {}, 'none'],
  ];
  for (const [i, [scopes, group, keepsResults, job, expected]] of cases.entries()) {
    const rules = { topics: ['mail'], keepsResults };
    const rights = jobAccess(ada(scopes), group)(rules, job) ? ['see'] : [];
    try {
      if (cancelAccess(ada(scopes), group)(rules, job)) rights.push('cancel');
    } catch ({ code }) {
      rights.push(code);
    }
    assert.equal(rights.join(', ') || 'none', expected, `case ${i}`);
  }
});
