import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OriginLog } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { keyOwner } from '../../../../test/fixtures/key-owner.ts';
import { nodeTreeHash } from '../../network/crypto/node-tree-hash.ts';
import { metaKey } from '../../store/keys.ts';
import { MemoryLogStore } from '../../views/memory-log-store.fixture.ts';
import { createRepairs, createScrubber } from './scrubber.fixture.ts';

/** A store whose indexes have three runs each. `addRun` adds a message in a run of its own. */
async function openStore() {
  const { log, disk } = await MemoryLogStore.open(nodeTreeHash);
  const origin = new OriginLog('a');
  const addRun = async () => {
    await log.commit([origin.segment([{ idempotencyKey: `key ${origin.size}` }])]);
    await log.maintain((batch, indexes) => indexes.flush(batch));
  };
  for (let i = 0; i < 3; i++) await addRun();
  const corrupt = (change, index) => {
    const key = metaKey(`runs/${index}`);
    return disk.write([{ table: 'meta', key, value: change(disk.get('meta', key)) }]);
  };
  const assertFindsAll = () => {
    for (let seq = 0; seq < origin.size; seq++) {
      const { id } = log.views.entry(origin.id, seq);
      assert.deepEqual(log.views.locate(id), { origin: origin.id, seq });
      assert.equal(keyOwner(log.views, 'ann', `key ${seq}`)?.id, id);
    }
  };
  return { log, addRun, corrupt, assertFindsAll };
}

const truncate = (bytes) => bytes.subarray(0, -1);
const corruptions = {
  'cannot be read': truncate,
  'is missing': () => undefined,
  'lacks a run': (bytes) => bytes.subarray(0, -17),
  'would use an id again': (bytes) => bytes.with(3, 1),
  'gives a run a billion chunks': (bytes) => bytes.with(-4, 0x40),
  'merges a run into none': (bytes) => bytes.with(-9, 0x40),
};

for (const [what, change] of Object.entries(corruptions)) {
  test(`a repair reports and rebuilds a list of runs that ${what}`, async () => {
    const { log, addRun, corrupt, assertFindsAll } = await openStore();
    const repairs = createRepairs(log);
    const indexes = async (dryRun) => (await repairs.repair({ dryRun })).indexes;
    assert.equal(await indexes(true), 0);
    for (const index of [0, 1]) await corrupt(change, index);
    assert.deepEqual([await indexes(true), await indexes(false), await indexes(true)], [2, 2, 0]);
    assertFindsAll();
    await addRun();
    assertFindsAll();
  });
}

test('the scrub rebuilds a list of runs at its start, and during its pause once a read has found it corrupted', async (t) => {
  const { log, corrupt, assertFindsAll } = await openStore();
  await corrupt(truncate, 0);
  const options = { bytesPerSecond: 1024 ** 3, passMs: 0, pauseMs: 3_600_000 };
  const scrubber = createScrubber(log, undefined, { options });
  t.after(() => scrubber.stop());
  scrubber.start();
  await until('the first pass has ended', () => scrubber.counts.passes === 1);
  assertFindsAll();
  await corrupt(truncate, 1);
  assert.throws(assertFindsAll, (error) => {
    scrubber.suspect(error);
    return error.code === 'DATA_DAMAGED';
  });
  await until('both are counted', () => scrubber.counts.viewRecords === 2);
  assertFindsAll();
});

test('a list of runs that cannot be read stops no write, even before the scrub finds it', async () => {
  const { addRun, corrupt, assertFindsAll } = await openStore();
  for (const index of [0, 1]) await corrupt(truncate, index);
  await addRun();
  assertFindsAll();
});
