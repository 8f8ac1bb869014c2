import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OriginLog } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { nodeHeadVerifier } from '../../network/crypto/ed25519.ts';
import { nodeTreeHash } from '../../network/crypto/node-tree-hash.ts';
import { DataCorruption } from '../../store/corruption.ts';
import { hashOfKey, recentMessages } from '../../store/indexes/indexes.ts';
import { maxMemtableRecords } from '../../store/indexes/memtable.ts';
import { isManifestKey } from '../../store/indexes/run-manifest.ts';
import { everything, metaKey } from '../../store/keys.ts';
import { findEntry } from '../../store/stored-log.ts';
import { MemoryLogStore } from '../../views/memory-log-store.fixture.ts';
import { corruptTree } from './corrupt-tree.fixture.ts';
import { recoverLogs } from './recover.ts';
import { createRepairs } from './scrubber.fixture.ts';

const segmentSize = 256;
const nextSegment = (log) =>
  log.segment(
    Array.from({ length: segmentSize }, (_, i) => ({ topic: 'news', idempotencyKey: `${log.id}/${log.size + i}` })),
  );

/** Returns a store with one log of `size` messages, and the ids of its first and last message. */
async function storeWith(size) {
  const store = await MemoryLogStore.open(nodeTreeHash);
  const alice = new OriginLog('alice');
  while (alice.size < size) await store.log.commit([nextSegment(alice)]);
  const ids = [0, size - 1].map((seq) => store.log.tree(alice.id).node(0, seq).toHex());
  return { store, alice, ids };
}

function remove({ disk }, table, isChosen = (_key) => true) {
  const keys = [...disk.range(table, everything)].map(([key]) => key).filter(isChosen);
  return disk.write(keys.map((key) => ({ table, key, value: undefined })));
}

const removeTree = (store) => remove(store, 'tiles');
const removeCheckpoint = ({ disk }) => disk.write([{ table: 'meta', key: metaKey('checkpoint'), value: undefined }]);

async function removeFlushedIds(store) {
  await remove(store, 'runs');
  await remove(store, 'meta', isManifestKey);
}

const seqsOf = ({ log }, ids) => ids.map((id) => log.views.locate(id)?.seq);

for (const size of [segmentSize, recentMessages]) {
  for (const breakTree of [removeTree, corruptTree]) {
    test(`after ${breakTree.name} and a start, none of ${size} recent messages passes for unknown`, async () => {
      const { store, alice, ids } = await storeWith(size);
      await breakTree(store, alice);
      const started = await store.crash();
      for (const id of ids) assert.throws(() => started.log.views.locate(id), DataCorruption);
      await createRepairs(started.log).repair({ dryRun: false });
      assert.deepEqual(seqsOf(started, ids), [0, size - 1]);
    });
  }
}

test('ids that are flushed while their tree is corrupted are found after the repair at a start', async () => {
  const { store, alice, ids } = await storeWith(recentMessages);
  await corruptTree(store, alice);
  const started = await store.crash();
  await started.log.commit([nextSegment(new OriginLog('bob'))]);
  await recoverLogs(started.disk, { hash: nodeTreeHash, verifier: nodeHeadVerifier }, 0);
  assert.deepEqual(seqsOf(await started.crash(), ids), [0, recentMessages - 1]);
});

test('an id that a flush has left out is found once its tree is repaired', async (t) => {
  const size = recentMessages + segmentSize;
  const { store, alice, ids } = await storeWith(size);
  await removeFlushedIds(store);
  await corruptTree(store, alice);
  const repaired = await store.crash();
  const reindexed = t.mock.method(repaired.log, 'reindexed');
  await createRepairs(repaired.log).repair({ dryRun: false });
  assert.deepEqual(seqsOf(repaired, ids), [0, size - 1]);
  assert.equal(reindexed.mock.calls[0]?.arguments[0], ids[0], 'a missed erasure is retried');
  assert.deepEqual(seqsOf(await repaired.crash(), ids), [0, size - 1]);
});

// Release 0.7.0 did not count the ids of a lost tile, and so flushed too late.
test('a store starts after a missed flush', async () => {
  const size = recentMessages + segmentSize;
  const { store, alice, ids } = await storeWith(size);
  await removeCheckpoint(store);
  await removeFlushedIds(store);
  const started = await store.crash();
  assert.deepEqual(seqsOf(started, ids), [0, size - 1]);
  await started.log.commit([nextSegment(alice)]);
  assert.deepEqual(seqsOf(await started.crash(), ids), [0, size - 1]);
});

test('a store that has lost its checkpoint finds each id and idempotency key once', async () => {
  const { store, alice, ids } = await storeWith(recentMessages + segmentSize);
  await removeCheckpoint(store);
  const { log, disk } = await store.crash();
  const keyHash = hashOfKey(findEntry(disk, alice.id, 0).entry.author, `${alice.id}/0`);
  const findSeqs = (batch, indexes) =>
    [...indexes.ids.find(batch, Uint8Array.fromHex(ids[0])), ...indexes.keys.find(batch, keyHash)].map(
      ({ seq }) => seq,
    );
  assert.deepEqual(await log.maintain(findSeqs), [0, 0]);
  await log.commit([nextSegment(alice)]);
  assert.deepEqual(await log.maintain(findSeqs), [0, 0], 'after the flush');
});

test('a large store without its checkpoint names the remedy', async () => {
  const { store } = await storeWith(maxMemtableRecords + segmentSize);
  await removeCheckpoint(store);
  await assert.rejects(store.crash(), { code: 'DATA_DAMAGED', message: /grapevine fsck --rebuild/ });
});
