import assert from 'node:assert/strict';
import { test } from 'node:test';
import { operations } from '@grapevine/shared/contracts/operations.ts';
import { TestNode } from '@grapevine/test/fixtures/nodes/test-node.ts';
import { clientFor } from './cluster-client.fixture.ts';
import { HttpChannel } from './nodes/http-channel.ts';

test('concurrent erasures go to one node, which can merge their work', async (t) => {
  await using first = await TestNode.start();
  await using second = await TestNode.start({ joins: first });
  const client = clientFor([first.url, second.url]);
  t.after(() => client.stop());
  const caller = { identity: { subject: 'moderator', scopes: ['messages:write', 'messages:erase'] } };
  const messages = Array(8).fill({ topic: 'a', key: 'k', body: 'x' });
  const { results } = await client.publish(caller, { messages, acks: 2, timeoutMs: 30_000 });
  const { mock: requests } = t.mock.method(HttpChannel.prototype, 'request');
  await Promise.all(results.map(({ id }) => client.erase(caller, { ids: [id], allVersions: true })));
  const erasures = requests.calls.filter((call) => call.arguments[0].path.startsWith(operations.erase.path));
  assert.equal(new Set(erasures.map((call) => call.this.url)).size, 1);
});
