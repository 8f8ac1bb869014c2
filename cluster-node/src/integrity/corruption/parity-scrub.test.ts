import assert from 'node:assert/strict';
import { test } from 'node:test';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { OriginLog } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { nodeTreeHash } from '../../network/crypto/node-tree-hash.ts';
import { MemoryKeyValue } from '../../store/memory-key-value.fixture.ts';
import { ParityDatabase } from '../../store/parity/parity-database.ts';
import { isSearchable } from '../../store/parity/striped-records.ts';
import { IndexedLogStore } from '../../views/indexed-log-store.ts';
import { createRepairs, createScrubber, segmentsOf } from './scrubber.fixture.ts';

async function storeWithLostPosting() {
  const disk = new MemoryKeyValue();
  const parity = new ParityDatabase(disk);
  const store = await IndexedLogStore.open(parity, nodeTreeHash, systemClock);
  await store.commit([new OriginLog('a').segment([{ topic: 'jobs' }])]);
  const [[key]] = disk.scan('postings');
  disk.overwrite('postings', key, undefined);
  return { store, parity, isRestored: () => disk.get('postings', key) !== undefined };
}

test('a repair finds a lost record, and its dry run changes nothing', async () => {
  const { store, parity, isRestored } = await storeWithLostPosting();
  const repairs = createRepairs(store, undefined, { parity });
  for (const dryRun of [true, false]) {
    assert.equal((await repairs.repair({ dryRun })).indexes, 1);
    await parity.write([]);
    assert.equal(isRestored(), !dryRun);
  }
});

test('the scrub restores a lost record of an idle node, and counts it', async (t) => {
  const { store, parity, isRestored } = await storeWithLostPosting();
  const scrubber = createScrubber(store, undefined, { parity });
  t.after(() => scrubber.stop());
  scrubber.start();
  await until(isRestored);
  assert.equal(scrubber.counts.history.records, 1);
});

async function storeWith(segments) {
  const disk = new MemoryKeyValue();
  const parity = new ParityDatabase(disk);
  const store = await IndexedLogStore.open(parity, nodeTreeHash, systemClock);
  await store.commit(segments);
  return { disk, parity, store };
}

for (const hasPeer of [true, false]) {
  test(`the corrupted key of a segment hides no others after a repair ${hasPeer ? 'with' : 'without'} a peer`, async () => {
    const log = new OriginLog('a');
    const segments = Array.from({ length: 9 }, () => log.segment([{ topic: 'jobs' }, { topic: 'jobs' }]));
    const peer = await storeWith(segments);
    const records = [...peer.disk.scan('segments')];
    for (const [key, value] of records) {
      for (const at of [0, 1, key.length - 6, key.length - 1]) {
        const { disk, parity, store } = await storeWith(segments);
        disk.overwrite('segments', key, [key.with(at, key[at] ^ 0x80), value]);
        await createRepairs(store, hasPeer ? segmentsOf(peer.store) : undefined, { parity }).repair({ dryRun: false });
        assert.ok(isSearchable(disk, 'segments'));
        for (const [other, bytes] of records.filter(([other]) => hasPeer || other !== key)) {
          assert.deepEqual(disk.get('segments', other), bytes);
        }
      }
    }
  });
}

test('a segment whose corrupted key lies beyond its log is removed, because no erasure would find it', async () => {
  const log = new OriginLog('a');
  const segments = Array.from({ length: 9 }, () => log.segment([{ topic: 'jobs' }]));
  const peer = await storeWith(segments);
  const { disk, parity, store } = await storeWith(segments);
  const [, [key, value]] = disk.scan('segments');
  disk.overwrite('segments', key, [key.with(-6, 0x80), value]);
  for (let pass = 0; pass < 2; pass++) {
    await createRepairs(store, segmentsOf(peer.store), { parity }).repair({ dryRun: false });
  }
  assert.deepEqual(disk.scan('segments'), peer.disk.scan('segments'));
});

test('a segment whose corrupted key is that of a sound one does not replace it', async () => {
  const log = new OriginLog('a');
  const segments = Array.from({ length: 6 }, () => log.segment([{ topic: 'jobs' }]));
  const records = [...(await storeWith(segments)).disk.scan('segments')];
  for (const [key, value] of records) {
    for (const [other, bytes] of records.filter(([other]) => other !== key)) {
      const { disk, parity, store } = await storeWith(segments);
      disk.overwrite('segments', key, [other, value]);
      await createRepairs(store, undefined, { parity }).repair({ dryRun: false });
      assert.deepEqual(disk.get('segments', other), bytes, `${key.at(-1)} became ${other.at(-1)}`);
    }
  }
});
