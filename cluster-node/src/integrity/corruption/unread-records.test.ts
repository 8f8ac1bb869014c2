import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OriginLog } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { nodeTreeHash } from '../../network/crypto/node-tree-hash.ts';
import { everything } from '../../store/keys.ts';
import { erasureRecord } from '../../views/erasure/requested-erasures.ts';
import { MemoryLogStore } from '../../views/memory-log-store.fixture.ts';
import { revocationRecord } from '../../views/records/revocation-record.ts';
import { createRepairs } from './scrubber.fixture.ts';

const erasedId = 'ab'.repeat(32);

/** Returns a store that has started with corrupted hashes of a revocation and an erasure. */
async function startWithCorruptedTree() {
  const store = await MemoryLogStore.open(nodeTreeHash);
  const ban = revocationRecord('ops', { kind: 'principal', id: 'mallory', issuedUntilMs: 2e12, expiresMs: 2e12 });
  const erasure = erasureRecord('ops', [{ id: erasedId, topic: 'news' }]);
  await store.log.commit([new OriginLog('alice').segment([ban, erasure])]);
  const [[key, tile]] = store.disk.range('tiles', everything);
  await store.disk.write([{ table: 'tiles', key, value: tile.map((byte) => byte ^ 1) }]);
  return store.crash();
}

test('revocations and erasures that a start could not read apply once their tree is repaired', async () => {
  const { log } = await startWithCorruptedTree();
  const applied = () => [log.revocations.current(0).length, log.erasures.recordOf(erasedId) !== undefined];
  assert.deepEqual(applied(), [0, false]);
  await createRepairs(log).repair({ dryRun: false });
  assert.deepEqual(applied(), [1, true]);
});

test('the scrub learns at once of the records that a start could not read', async () => {
  const { log } = await startWithCorruptedTree();
  const suspected = [];
  log.onCorruption(({ position }) => suspected.push(position.seq));
  assert.deepEqual(suspected.toSorted(), [0, 1]);
});
