import assert from 'node:assert/strict';
import { test } from 'node:test';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { TestNode } from '@grapevine/test/fixtures/nodes/test-node.ts';
import { clientFor } from './cluster-client.fixture.ts';
import { HttpChannel } from './nodes/http-channel.ts';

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
  assert.ok(pauses[0] <= 7_600 / 4);
});

test('a publish with little time shares no batch with publishes that may pause for longer', async (t) => {
  await using node = await TestNode.start();
  const client = clientFor([node.url]);
  t.after(() => client.stop());
  const identity = { subject: 'import', scopes: ['messages:write'] };
  const publish = (deadlineMs) => client.publish({ identity, deadlineMs }, { messages: [{ topic: 'a', body: 'x' }] });
  await publish();
  const { mock: requests } = t.mock.method(HttpChannel.prototype, 'request');
  await Promise.all([publish(), publish(), publish(systemClock.monotonicMs() + 7_600)]);
  const batches = requests.calls.map((call) => call.arguments[0]).filter(({ path }) => path === '/v1/publishes');
  assert.deepEqual(batches.map(({ body }) => JSON.parse(body).publishes.length).sort(), [1, 2]);
});
