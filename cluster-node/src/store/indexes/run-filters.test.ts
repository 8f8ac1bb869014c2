import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { test } from 'node:test';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { Batch } from '../batch.ts';
import { DataCorruption } from '../corruption.ts';
import { chunkKey, metaKey } from '../keys.ts';
import { MemoryKeyValue } from '../memory-key-value.fixture.ts';
import { recentMessages } from './indexes.ts';
import { Memtable } from './memtable.ts';
import { PositionIndex } from './position-index.ts';
import { positionInRecord, prefixBytes } from './position-record.ts';
import { RunFilters } from './run-filters.ts';
import { readManifest } from './run-manifest.ts';
import { findInRuns } from './run-search.ts';
import { addRun, mergeRuns } from './sorted-runs.ts';

const index = 1;
const perRun = 600;
const hashOf = (seq) => hash('sha256', String(seq), 'buffer');

/** Adds runs of `perRun` records each, and merges them. Calls `settled` after each. */
async function fill(data, runs, settled = () => {}) {
  for (let seq = 0; seq < runs * perRun;) {
    const memtable = new Memtable(1_024);
    for (let i = 0; i < perRun; i++, seq++) memtable.add(hashOf(seq), { ordinal: 1, seq });
    const batch = new Batch(data);
    addRun(batch, index, memtable.sorted());
    mergeRuns(batch, index, perRun);
    await data.write([...batch.changes()]);
    settled(seq);
  }
}

test('filters never hide a record, whenever they are extended during merges', async () => {
  const data = new MemoryKeyValue();
  const filters = new RunFilters(index);
  const random = new SeededRandom(5);
  await fill(data, 40, (size) => {
    filters.noteFlush();
    for (let steps = random.below(4); steps > 0; steps--) filters.extend(data);
    for (let i = 0; i < 200; i++) {
      const seq = random.below(size);
      const found = findInRuns(data, index, hashOf(seq), filters).map((record) => positionInRecord(record).seq);
      assert.ok(found.includes(seq), `${seq} of ${size}`);
      assert.equal(filters.excludesAll(hashOf(seq)), false, `${seq} of ${size}`);
    }
  });
});

test('complete filters exclude nearly every run that does not have a record', async () => {
  const data = new MemoryKeyValue();
  await fill(data, 11);
  const filters = new RunFilters(index);
  const { runs } = readManifest(data, index);
  const excluded = () => {
    let count = 0;
    for (let seq = 1e6; seq < 1e6 + 1_000; seq++) {
      count += runs.filter((run) => filters.excludes(run, hashOf(seq).subarray(0, prefixBytes))).length;
    }
    return count / 1_000 / runs.length;
  };
  assert.equal(excluded(), 0);
  for (let steps = 0; steps < 10; steps++) filters.extend(data);
  assert.ok(excluded() > 0.97, `${excluded()}`);
  const absent = Array.from({ length: 1_000 }, (_, i) => hashOf(1e6 + i));
  assert.ok(absent.filter((prefix) => filters.excludesAll(prefix)).length > 900);
  filters.clear();
  assert.equal(excluded(), 0);
});

test('the filters keep up with transactions that each flush twice, as in an import or a rebuild', async (t) => {
  const data = new MemoryKeyValue();
  const random = new SeededRandom(1);
  const keys = new PositionIndex(index, recentMessages, { mostlyNew: true });
  const get = t.mock.method(data, 'get');
  for (let flush = 0, seq = 0; flush < 20;) {
    const batch = new Batch(data);
    for (const _ of [1, 2]) {
      for (let i = 0; i < recentMessages; i++) keys.add(random.bytes(prefixBytes), { ordinal: 1, seq: seq++ });
      keys.flush(batch, ++flush);
    }
    await data.write([...batch.changes()]);
    keys.settle(flush, data);
    get.mock.resetCalls();
    for (let i = 0; i < 100; i++) keys.find(data, random.bytes(prefixBytes));
    assert.ok(get.mock.callCount() < 100, `${get.mock.callCount()} reads for 100 new keys after flush ${flush}`);
  }
});

test('a run with a corrupted chunk is always searched, so that the corruption is reported', async () => {
  const data = new MemoryKeyValue();
  await fill(data, 1);
  const [run] = readManifest(data, index).runs;
  await data.write([{ table: 'runs', key: chunkKey(index, run.id, run.first + 1), value: new Uint8Array(5) }]);
  const filters = new RunFilters(index);
  for (let steps = 0; steps < 3; steps++) filters.extend(data);
  for (let seq = 0; seq < perRun; seq++) {
    assert.equal(filters.excludes(run, hashOf(seq).subarray(0, prefixBytes)), false);
  }
});

test('a corrupted manifest is left to searches', async () => {
  const data = new MemoryKeyValue();
  await fill(data, 1);
  await data.write([{ table: 'meta', key: metaKey(`runs/${index}`), value: Uint8Array.of(1) }]);
  const filters = new RunFilters(index);
  assert.doesNotThrow(() => filters.extend(data));
  assert.throws(() => findInRuns(data, index, hashOf(1).subarray(0, prefixBytes), filters), DataCorruption);
});
