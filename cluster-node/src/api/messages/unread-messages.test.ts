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

test('the count is exact although the messages came in large batches for other topics', async () => {
  const { log } = await MemoryLogStore.open(nodeTreeHash);
  const node = new OriginLog('a');
  const others = Array(255).fill({ topic: 'others' });
  for (let i = 0; i < 90; i++) await log.commit([node.segment([{}, ...others], startHlc + BigInt(256 * i))]);
  assert.deepEqual(countUnreadMessages(log.views, 'news', new Map(), 'bob'), { count: 90, exact: true, examined: 90 });
});

test('the count is exact after more than 99 messages have been deleted by their keys', async () => {
  const { log } = await MemoryLogStore.open(nodeTreeHash);
  const all = (body) => Array.from({ length: 120 }, (_, i) => ({ key: `k${i}`, body }));
  await log.commit([new OriginLog('a').segment([...all('text'), ...all(''), {}], startHlc)]);
  assert.deepEqual(countUnreadMessages(log.views, 'news', new Map(), 'bob'), { count: 1, exact: true, examined: 241 });
});

test('a count examines at most 1,000 messages', async () => {
  const { log } = await MemoryLogStore.open(nodeTreeHash);
  const node = new OriginLog('a');
  const edits = Array(250).fill({ key: 'a' });
  for (let i = 0; i < 4; i++) await log.commit([node.segment(edits, startHlc + BigInt(256 * i))]);
  assert.deepEqual(countUnreadMessages(log.views, 'news', new Map(), 'bob'), { count: 1, exact: true, examined: 1000 });
  await log.commit([node.segment([{}], startHlc + 2_000n)]);
  assert.deepEqual(countUnreadMessages(log.views, 'news', new Map(), 'bob'), {
    count: 2,
    exact: false,
    examined: 1000,
  });
});
