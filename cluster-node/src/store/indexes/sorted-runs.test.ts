import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { describe, test } from 'node:test';
import { toHex } from '@grapevine/shared/encoding/bytes.ts';
import { Batch } from '../batch.ts';
import { chunkKey, everything } from '../keys.ts';
import { MemoryKeyValue } from '../memory-key-value.fixture.ts';
import { Memtable } from './memtable.ts';
import { type IndexedPosition, positionInRecord, recordBytes } from './position-record.ts';
import { repairIndexRun } from './repair-index-run.ts';
import { isManifestSound, rebuildManifest } from './repair-manifest.ts';
import { readManifest } from './run-manifest.ts';
import { findInRuns } from './run-search.ts';
import { addRun, continueFullMerge, isInFullMerge, mergeRuns, startFullMerge } from './sorted-runs.ts';

const index = 3;

function hashOf(seq: number): Uint8Array {
  return hash('sha256', String(seq), 'buffer');
}

function runOf(positions: readonly { readonly hash: Uint8Array; readonly position: IndexedPosition }[]): Uint8Array {
  const memtable = new Memtable(4096);
  for (const { hash: bytes, position } of positions) memtable.add(bytes, position);
  return memtable.sorted();
}

/** Writes the changes that `change` makes to a batch. Returns their number. */
async function write(data: MemoryKeyValue, change: (batch: Batch) => void): Promise<number> {
  const batch = new Batch(data);
  change(batch);
  const changes = [...batch.changes()];
  await data.write(changes);
  return changes.length;
}

function chunksIn(data: MemoryKeyValue): Map<number, Uint8Array[]> {
  const runs = new Map<number, Uint8Array[]>();
  for (const [key, chunk] of data.range('runs', everything)) {
    const run = Buffer.from(key).readUInt32BE(1);
    runs.set(run, [...(runs.get(run) ?? []), chunk]);
  }
  return runs;
}

describe('sorted runs', () => {
  test('return every record after any number of flushes and merge steps', async () => {
    const data = new MemoryKeyValue();
    const perRun = 600;
    let seq = 0;
    const found = (wanted: number) =>
      findInRuns(data, index, hashOf(wanted)).map((record) => positionInRecord(record).seq);
    for (let flush = 0; flush < 45; flush++) {
      const positions = Array.from({ length: perRun }, () => ({
        hash: hashOf(seq),
        position: { ordinal: 1, seq: seq++ },
      }));
      await write(data, (batch) => addRun(batch, index, runOf(positions)));
      await write(data, (batch) => mergeRuns(batch, index, perRun));
      for (let wanted = flush % 7; wanted < seq; wanted += 97) assert.ok(found(wanted).includes(wanted));
    }
    for (let wanted = 0; wanted < seq; wanted++) assert.ok(found(wanted).includes(wanted));
    assert.deepEqual(found(seq + 1), []);

    // Check S1. After 45 flushes, each level has at most two or three runs, including those being merged.
    const runs = chunksIn(data);
    assert.ok(runs.size <= 12, `found ${runs.size} runs`);
    for (const chunks of runs.values()) {
      const records = Buffer.concat(chunks);
      for (let at = recordBytes; at < records.length; at += recordBytes) {
        const order = Buffer.compare(records.subarray(at - recordBytes, at), records.subarray(at, at + recordBytes));
        assert.equal(order, -1);
      }
    }
    const kept = [...runs.values()].flat().reduce((sum, chunk) => sum + chunk.length / recordBytes, 0);
    assert.ok(kept >= seq && kept < seq + 4 * 4 * 254, 'there are few duplicates');
  });

  test('merge in steps of limited size until one run is left', async () => {
    const data = new MemoryKeyValue();
    let seq = 0;
    for (let run = 0; run < 4; run++) {
      const positions = Array.from({ length: 4000 }, () => ({
        hash: hashOf(seq),
        position: { ordinal: 0, seq: seq++ },
      }));
      await write(data, (batch) => addRun(batch, index, runOf(positions)));
    }
    let steps = 0;
    for (; chunksIn(data).size > 1; steps++) {
      // Two chunks are moved, so they are written and deleted. The manifest is written too.
      const changed = await write(data, (batch) => mergeRuns(batch, index, 254));
      assert.ok(changed <= 2 * 4 + 4 + 2, `found ${changed} changes`);
      for (let wanted = steps; wanted < seq; wanted += 500) {
        assert.ok(findInRuns(data, index, hashOf(wanted)).length > 0);
      }
    }
    assert.ok(steps > 10);
    const [chunks] = chunksIn(data).values();
    assert.equal(
      chunks?.reduce((sum, chunk) => sum + chunk.length / recordBytes, 0),
      seq,
    );
  });

  test('return all records of one prefix, even in several chunks and runs', async () => {
    const data = new MemoryKeyValue();
    const same = new Uint8Array(32).fill(0x55);
    for (let run = 0; run < 5; run++) {
      const positions = Array.from({ length: 600 }, (_, i) => ({ hash: same, position: { ordinal: run, seq: i } }));
      const others = Array.from({ length: 300 }, (_, i) => ({
        hash: hashOf(run * 300 + i),
        position: { ordinal: 9, seq: i },
      }));
      await write(data, (batch) => addRun(batch, index, runOf([...positions, ...others])));
      await write(data, (batch) => mergeRuns(batch, index, 254));
      const records = new Set(findInRuns(data, index, same).map(toHex));
      assert.equal(records.size, (run + 1) * 600);
    }
  });

  test('accept new runs for as long as a corrupted chunk blocks merging, and catch up after its repair', () => {
    const batch = new Batch(new MemoryKeyValue());
    const flush = (seq: number): void => {
      addRun(batch, index, runOf([{ hash: hashOf(seq), position: { ordinal: 1, seq } }]));
      mergeRuns(batch, index, 254);
    };
    flush(0);
    batch.delete('runs', chunkKey(index, 1, 0));
    for (let seq = 1; seq < 200; seq++) flush(seq);
    repairIndexRun(batch, index, 1, 0, 1);
    for (let seq = 200; seq < 300; seq++) flush(seq);
    assert.ok(readManifest(batch, index).runs.length <= 12);
    for (let seq = 1; seq < 300; seq++) assert.equal(findInRuns(batch, index, hashOf(seq)).length, 1);
  });

  test('have a sound manifest at every step, and lose no record if it is rebuilt during a merge', () => {
    const batch = new Batch(new MemoryKeyValue());
    let seq = 0;
    for (let flush = 1; flush <= 40; flush++) {
      const positions = Array.from({ length: 600 }, () => ({
        hash: hashOf(seq),
        position: { ordinal: 1, seq: seq++ },
      }));
      addRun(batch, index, runOf(positions));
      mergeRuns(batch, index, 254);
      if (flush % 15 === 0) startFullMerge(batch, index);
      assert.ok(isManifestSound(batch, index));
      if (isInFullMerge(batch, index)) continueFullMerge(batch, index, 600, () => true);
      assert.ok(isManifestSound(batch, index));
      if (flush % 8 === 0) rebuildManifest(batch, index, 600);
    }
    for (let wanted = 0; wanted < seq; wanted += 7) assert.ok(findInRuns(batch, index, hashOf(wanted)).length > 0);
  });

  test('of different indexes are separate', async () => {
    const data = new MemoryKeyValue();
    await write(data, (batch) => addRun(batch, 1, runOf([{ hash: hashOf(1), position: { ordinal: 1, seq: 1 } }])));
    assert.equal(findInRuns(data, 1, hashOf(1)).length, 1);
    assert.deepEqual(findInRuns(data, 2, hashOf(1)), []);
  });
});

describe('memtable', () => {
  test('finds records by prefix and sorts them, even if their hashes collide', () => {
    const memtable = new Memtable(512);
    const records: string[] = [];
    for (let i = 0; i < 512; i++) {
      // There are 32 different prefixes. Half of the hashes differ only after the bits that the rough order considers.
      const bytes = hashOf(i % 32);
      bytes[6] = i % 2;
      memtable.add(bytes, { ordinal: 513, seq: 2 ** 48 - 1 - i });
      records.push(`${toHex(bytes.subarray(0, 8))}0201${(2 ** 48 - 1 - i).toString(16)}`);
    }
    assert.equal(memtable.size, 512);
    assert.equal(toHex(memtable.sorted()), records.sort().join(''));
    const wanted = hashOf(3);
    wanted[6] = 1;
    const found = memtable.find(wanted.subarray(0, 8)).map(toHex);
    assert.deepEqual(
      found.sort(),
      records.filter((record) => record.startsWith(toHex(wanted.subarray(0, 8)))),
    );
    assert.equal(found.length, 16);
    assert.deepEqual(memtable.find(hashOf(99).subarray(0, 8)), []);
    assert.throws(() => memtable.add(wanted, { ordinal: 1, seq: 1 }), /is full/);
  });
});
