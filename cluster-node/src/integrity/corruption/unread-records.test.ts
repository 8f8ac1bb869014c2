import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hlcMs } from '@grapevine/shared/log/hlc.ts';
import { OriginLog, startHlc } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { nodeTreeHash } from '../../network/crypto/node-tree-hash.ts';
import { spentKeyOf } from '../../views/erasure/erased-publishes.ts';
import { keyRecord } from '../../views/erasure/key-record.ts';
import { erasureRecord } from '../../views/erasure/requested-erasures.ts';
import { MemoryLogStore } from '../../views/memory-log-store.fixture.ts';
import { revocationRecord } from '../../views/records/revocation-record.ts';
import { corruptTree } from './corrupt-tree.fixture.ts';
import { createRepairs } from './scrubber.fixture.ts';

const erasedId = 'ab'.repeat(32);

/** Returns a store that has started with corrupted hashes of a revocation and an erasure. */
async function startWithCorruptedTree() {
  const store = await MemoryLogStore.open(nodeTreeHash);
  const alice = new OriginLog('alice');
  const ban = revocationRecord('ops', { kind: 'principal', id: 'mallory', issuedUntilMs: 2e12, expiresMs: 2e12 });
  const erasure = erasureRecord('ops', [{ id: erasedId, topic: 'news' }]);
  await store.log.commit([alice.segment([ban, erasure])]);
  await corruptTree(store, alice);
  return store.crash();
}

test('revocations and erasures that a start could not read apply once their tree is repaired', async () => {
  const { log } = await startWithCorruptedTree();
  const applied = () => [log.revocations.current(0).length, log.erasures.recordOf(erasedId) !== undefined];
  assert.deepEqual(applied(), [0, false]);
  await createRepairs(log).repair({ dryRun: false });
  assert.deepEqual(applied(), [1, true]);
});

test('the scrub learns at once of a record that a start could not read', async () => {
  const { log } = await startWithCorruptedTree();
  const suspected = [];
  log.onCorruption(({ position }) => suspected.push(position.seq));
  assert.deepEqual(suspected, [1]);
});

test('the repair of 100 segments loads the records only a few times', async (t) => {
  const store = await MemoryLogStore.open(nodeTreeHash);
  const alice = new OriginLog('alice');
  for (let i = 0; i < 100; i++)
    await store.log.commit([alice.segment([erasureRecord('ops', [{ id: erasedId, topic: 'news' }])])]);
  await corruptTree(store, alice);
  const { log } = await store.crash();
  const load = t.mock.method(log.revocations, 'load');
  await createRepairs(log).repair({ dryRun: false });
  assert.ok(load.mock.callCount() < 10, `${load.mock.callCount()} loads`);
  assert.equal(log.erasures.size, 1);
});

for (const restarts of [false, true]) {
  test(`the repair of a tree reveals no copy of an erased message${restarts ? ' after a restart' : ''}`, async () => {
    const [a, b, c] = ['a', 'b', 'c'].map((name) => new OriginLog(name));
    const secret = { topic: 'chat', author: 'ann', idempotencyKey: 'k', body: 'secret' };
    const [copy, original] = [a.segment([secret]), b.segment([secret])];
    const erased = { id: original.leafHashes.toHex(), entry: original.entries[0], topic: 'chat' };
    const keys = keyRecord('ann', { keys: [spentKeyOf(erased, 0)], erasedAtMs: hlcMs(startHlc) + 2_000 });
    const store = await MemoryLogStore.open(nodeTreeHash);
    await store.log.commit([original, copy]);
    await corruptTree(store, a);
    await store.log.commit([c.segment([keys, erasureRecord('ann', [erased])])]);
    const { log } = restarts ? await store.crash() : store;
    await createRepairs(log).repair({ dryRun: false });
    assert.deepEqual(log.views.page({ topic: 'chat', limit: 10, direction: 'forward' }).items, []);
  });
}
