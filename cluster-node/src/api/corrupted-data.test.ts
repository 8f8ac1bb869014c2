import assert from 'node:assert/strict';
import test from 'node:test';
import { codeOf, vouched } from '@grapevine/test/fixtures/nodes/node-http.ts';
import { TestNode } from '@grapevine/test/fixtures/nodes/test-node.ts';
import { DataCorruption } from '../store/corruption.ts';

const corruption = new DataCorruption('Entry x/3: expected other bytes.', { origin: 'a'.repeat(32), seq: 3 });

/** Lets reads of messages meet `corruption`. */
function corruptReads(t, { service }) {
  for (const read of ['message', 'page', 'since']) {
    t.mock.method(service.views, read, () => {
      throw corruption;
    });
  }
}

/** Returns what the node suspects from now on. It repairs none of it. */
function suspectedBy(t, { service }) {
  const suspected = [];
  t.mock.method(service, 'suspect', (one) => void suspected.push(one));
  return suspected;
}

test('a read of corrupted data returns an error for a retry at another node, and reports the corruption', async (t) => {
  await using node = await TestNode.start();
  node.hasTimers = false;
  const suspected = suspectedBy(t, node);
  const { results } = await node.publish({ messages: [{ topic: 'news', body: 'x' }] });
  const id = results[0]?.id;
  corruptReads(t, node);
  const paths = [
    `/v1/messages/${id}`,
    `/v1/messages/${id}/proof`,
    `/v1/messages?ids=${id}`,
    '/v1/topics/news/messages',
    '/v1/sync',
  ];
  for (const path of paths) {
    const answer = await node.get(path);
    assert.deepEqual([answer.status, codeOf(answer)], [503, 'QUARANTINED'], path);
    assert.ok(answer.headers.has('retry-after'), path);
  }
  assert.deepEqual(suspected, Array(paths.length).fill(corruption));
  assert.deepEqual(node.logged, [], 'corruption is not logged as an internal error');
});

test('returns no proof and no root from a corrupted tree', async (t) => {
  await using node = await TestNode.start();
  node.hasTimers = false;
  const suspected = suspectedBy(t, node);
  const { results } = await node.publish({
    messages: Array.from({ length: 11 }, () => ({ topic: 'news', body: 'x' })),
  });
  const { origin } = node.service;
  const paths = [
    `/v1/messages/${results[7]?.id}/proof`,
    `/v1/origins/${origin}/root?size=6`,
    `/v1/origins/${origin}/root?size=6&peaks=true`,
    `/v1/origins/${origin}/consistency?from=2&to=6`,
    `/v1/origins/${origin}/subtree?level=1&index=2`,
    `/v1/origins/${origin}/subtree?level=2&index=1&depth=1`,
  ];
  for (const path of paths) assert.equal((await node.get(path)).status, 200, path);
  const tree = node.service.log.tree(origin);
  const nodeAt = (level, index) => (level === 1 && index === 2 ? new Uint8Array(32) : tree.node(level, index));
  t.mock.method(node.service.log, 'tree', () => ({ node: nodeAt }));
  for (const path of paths) {
    const answer = await node.get(path);
    assert.deepEqual([answer.status, codeOf(answer)], [503, 'QUARANTINED'], path);
  }
  assert.deepEqual(
    suspected.map(({ position }) => position),
    Array(paths.length).fill({ origin }),
  );
});

test('a stream ends when it reaches corrupted data', async (t) => {
  await using node = await TestNode.start();
  node.hasTimers = false;
  const suspected = suspectedBy(t, node);
  const stream = await fetch(`${node.url}/v1/stream`, { headers: vouched() });
  corruptReads(t, node);
  await node.publish({ messages: [{ topic: 'news', body: 'first' }] });
  assert.doesNotMatch(await stream.text(), /first/);
  assert.deepEqual(suspected, [corruption]);
});
