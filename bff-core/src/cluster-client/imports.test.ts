import assert from 'node:assert/strict';
import { test } from 'node:test';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { TestNode } from '@grapevine/test/fixtures/nodes/test-node.ts';
import { clientFor } from './cluster-client.fixture.ts';

test('the pause of an import takes at most a quarter of the time that its caller has', async (t) => {
  await using node = await TestNode.start();
  await using peer = await TestNode.start({ joins: node });
  const client = clientFor([node.url, peer.url]);
  t.after(() => client.stop());
  const pauses = [];
  for (const { service } of [node, peer]) {
    t.mock.method(service.driver.publisher, 'awaitReplicas', async (_, { timeoutMs }) => pauses.push(timeoutMs));
  }
  const identity = { subject: 'import', scopes: ['messages:write'] };
  const messages = Array.from({ length: 6 }, () => ({ topic: 'a', body: 'x'.repeat(200_000) }));
  await client.publish({ identity, deadlineMs: systemClock.monotonicMs() + 7_600 }, { messages });
  assert.equal(pauses.length, 1);
  assert.ok(pauses[0] <= 1_900);
});
