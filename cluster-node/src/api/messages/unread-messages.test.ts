import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from '@grapevine/test/fixtures/fast-check.ts';
import { OriginLog, startHlc } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { closingRecord } from '../../closed-logs/closing-record.ts';
import { nodeTreeHash } from '../../network/crypto/node-tree-hash.ts';
import { MemoryKeyValue } from '../../store/memory-key-value.fixture.ts';
import { MemoryLogStore } from '../../views/memory-log-store.fixture.ts';
import { StoredHeads } from '../../views/stored-heads.ts';
import { countUnreadMessages } from './unread-messages.ts';

test('a key counts unless it has ended, whichever nodes have accepted its versions', async () => {
  const version = fc.record({ node: fc.nat(1), key: fc.constantFrom('a', 'b'), body: fc.constantFrom('', 'text') });
  await fc.assert(
    fc.property(fc.array(version, { minLength: 2, maxLength: 6 }), async (versions) => {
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

test('read messages that lie after an unread one count as examined, six for one', async () => {
  const { log } = await MemoryLogStore.open(nodeTreeHash);
  const [late, busy] = [new OriginLog('late'), new OriginLog('busy', startHlc + 1n)];
  await log.commit([late.segment([{}]), busy.segment(Array(240).fill({}))]);
  const counted = countUnreadMessages(log.views, 'news', new Map([[busy.id, 240]]), 'bob');
  assert.deepEqual(counted, { count: 1, exact: true, examined: 1 + 40 });
});

test('the work of a count does not grow with the number of logs', async (t) => {
  const { log } = await MemoryLogStore.open(nodeTreeHash);
  const gone = Array.from({ length: 128 }, (_, i) => new OriginLog(`gone ${i}`));
  await log.commit(gone.map((one) => one.segment([{ topic: 'others' }])));
  const node = new OriginLog('a');
  for (let seq = 0; seq < 4; seq++) {
    const previous = seq === 0 ? undefined : { origin: node.id, seq: seq - 1 };
    const logs = gone.slice(32 * seq, 32 * (seq + 1)).map(({ id }) => ({ origin: id, size: 1 }));
    await log.commit([node.segment([closingRecord('a', { previous, logs })])]);
  }
  const short = log.views.vector();
  assert.equal(short.size, 2);
  await log.commit([node.segment([{}])]);
  const one = { count: 1, exact: true, examined: 1 };

  const listings = t.mock.method(StoredHeads.prototype, 'all');
  assert.deepEqual(countUnreadMessages(log.views, 'news', short, 'bob'), one);
  assert.equal(listings.mock.callCount(), 0);

  const reads = t.mock.method(MemoryKeyValue.prototype, 'range');
  assert.deepEqual(countUnreadMessages(log.views, 'news', new Map([[node.id, 1]]), 'bob'), one);
  assert.equal(reads.mock.callCount(), 1);
});
