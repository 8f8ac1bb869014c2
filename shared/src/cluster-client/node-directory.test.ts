import assert from 'node:assert/strict';
import { test } from 'node:test';
import { until } from '@grapevine/test/fixtures/until.ts';
import { ada, clientFor, startScriptedNode } from './cluster-client.fixture.ts';

test('calls go to the majority if the node that was asked first is cut off from it', async (t) => {
  const respond = (_request, response) => response.end('{"groups":[],"next":null}');
  const nodes = await Promise.all([1, 2, 3].map(() => startScriptedNode(respond)));
  const [alone, ...majority] = nodes;
  for (const node of nodes) {
    t.after(() => node[Symbol.asyncDispose]());
    node.others.push(...nodes.filter((other) => other !== node).map(({ url }) => url));
    for (const { url } of node === alone ? majority : [alone]) node.dead.add(url);
  }
  const client = clientFor([alone.url]);
  t.after(() => client.stop());
  const call = () => client.queues.list(ada, { limit: 1 });
  const reachesMajority = async () => (await call()) && majority.some(({ asked }) => asked.length > 0);
  await until('a node of the majority is called', reachesMajority, 10_000);
  const before = alone.asked.length;
  for (let i = 0; i < 20; i++) await call();
  assert.equal(alone.asked.length, before);
});
