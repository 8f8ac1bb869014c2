import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { codeOf, vouched } from '@grapevine/test/fixtures/nodes/node-http.ts';
import { TestNode } from '@grapevine/test/fixtures/nodes/test-node.ts';

const user = vouched(['messages:read:a'], 'eve');
let node: TestNode;
const ids: string[] = [];
before(async () => {
  node = await TestNode.start();
  // Each has 1.2 MB as JSON.
  for (let i = 0; i < 5; i++) {
    ids.push((await node.publish({ messages: [{ topic: 'a', body: '\u0001'.repeat(200_000) }] })).results[0].id);
  }
});
after(() => node.stop());
const idsOf = ({ items }) => items.map(({ id }) => id);

test('the page of an end user ends early in both directions, and that of a service does not', async () => {
  const first = (await node.get('/v1/topics/a/messages', user)).body;
  assert.deepEqual([idsOf(first), first.hasNext], [ids.slice(0, 3), true]);
  const last = (await node.get('/v1/topics/a/messages?direction=backward', user)).body;
  assert.deepEqual([idsOf(last), last.hasPrevious], [ids.slice(2), true]);
  assert.deepEqual(idsOf((await node.get('/v1/topics/a/messages')).body), ids);
});

test('a delta that ends early continues without a gap', async () => {
  const first = (await node.get('/v1/sync?topics=a', user)).body;
  assert.deepEqual([idsOf(first), first.more], [ids.slice(0, 3), true]);
  assert.deepEqual(idsOf((await node.get(`/v1/sync?topics=a&since=${first.token}`, user)).body), ids.slice(3));
});

test('too many large messages cannot be read by their ids', async () => {
  assert.equal(codeOf(await node.get(`/v1/messages?ids=${ids}`, user)), 'QUERY_TOO_COMPLEX');
});
