import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from '@grapevine/test/fixtures/fast-check.ts';
import { OriginLog, startHlc } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { nodeTreeHash } from '../../replication/crypto/node-tree-hash.ts';
import { MemoryLogStore } from '../../storage/views/memory-log-store.fixture.ts';
import { countUnreadMessages } from './unread-messages.ts';

test('a key counts unless it has ended, whichever nodes have accepted its versions', async () => {
  const version = fc.record({ node: fc.nat(1), key: fc.constantFrom('a', 'b'), body: fc.constantFrom('', 'text') });
  await fc.assert(
    fc.asyncProperty(fc.array(version, { minLength: 2, maxLength: 6 }), async (versions) => {
      const { log } = await MemoryLogStore.open(nodeTreeHash);
      const nodes = [new OriginLog('a'), new OriginLog('b')];
      for (const [i, { node, key, body }] of versions.entries()) {
        await log.commit([nodes[node].segment([{ key, body }], startHlc + BigInt(i))]);
      }
      const newest = new Map(versions.map(({ key, body }) => [key, body]));
      const count = [...newest.values()].filter((body) => body !== '').length;
      const expected = { count, exact: true, examined: versions.length };
      assert.deepEqual(countUnreadMessages(log.views, 'news', new Map(), 'bob'), expected);
    }),
    { numRuns: 40 },
  );
});
