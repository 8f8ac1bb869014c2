import assert from 'node:assert/strict';
import { closeSync, openSync, readFileSync, statSync, writeSync } from 'node:fs';
import fs from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { test } from 'node:test';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';
import { newPosition, positionChanges } from '../journal/journal-position.ts';
import { JournaledKeyValue } from '../journal/journaled-key-value.ts';
import { everything, positionKey } from '../keys.ts';
import { dataFile, LmdbKeyValue } from '../lmdb/lmdb-key-value.ts';
import { MemoryKeyValue } from '../memory-key-value.fixture.ts';
import { ParityDatabase } from './parity-database.ts';

const table = 'postings';
const keyOf = (i) => Buffer.from(`key ${String(i).padStart(5, '0')} of a test`);
const dump = (pairs) => Array.from(pairs, ([key, value]) => `${key.toHex()} ${value.toHex()}`);
const corruptedStripes = (database, dryRun = false) => [...database.check(dryRun)].filter((isSound) => !isSound).length;

/** A database with `count` records, and a model that gets the same writes but no corruption. */
async function filled(raw, count, seed = 1) {
  const random = new SeededRandom(seed);
  const model = new MemoryKeyValue();
  const database = new ParityDatabase(raw);
  const write = (changes) => Promise.all([database.write(changes), model.write(changes)]);
  const put = (i) => ({ table, key: keyOf(i), value: random.bytes(random.below(20)) });
  await write(Array.from({ length: count }, (_, i) => put(i)));
  const someChange = () => ({ ...put(random.below(count)), ...(random.float() < 0.3 && { value: undefined }) });
  const steps = [
    () => write(Array.from({ length: 20 }, someChange)),
    () => {
      for (let i = 0; i <= count; i++) {
        assert.equal(database.get(table, keyOf(i))?.toHex(), model.get(table, keyOf(i))?.toHex());
      }
    },
    () => {
      const from = random.below(count);
      const range = { from: keyOf(from), to: keyOf(from + random.below(count)), reverse: random.float() < 0.5 };
      assert.deepEqual(dump(database.range(table, range)), dump(model.range(table, range)));
    },
  ];
  const useAndRepair = async () => {
    for (let i = 0; i < 4; i++) await steps[random.below(steps.length)]();
    corruptedStripes(database);
    await write([]);
    assert.deepEqual(dump(raw.scan(table)), dump(model.scan(table)));
    assert.equal(corruptedStripes(database), 0);
  };
  return { database, model, random, write, useAndRepair };
}

test('no flipped bit and no lost record changes a read, and the next write repairs it', async () => {
  for (let seed = 0; seed < 150; seed++) {
    const raw = new MemoryKeyValue();
    const { random, useAndRepair } = await filled(raw, 150, seed);
    const flip = (bytes) => {
      const at = random.below(bytes.length || 1);
      return Uint8Array.from(bytes, (byte, i) => (i === at ? byte ^ (1 << random.below(8)) : byte));
    };
    const hit = seed % 4 === 0 ? 'parity' : table;
    const records = [...raw.scan(hit)];
    const [key, value] = records[random.below(records.length)];
    raw.overwrite(hit, key, [undefined, [flip(key), value], [key, flip(value)]][seed % 3]);
    await useAndRepair();
  }
});

test('a key that a flipped bit has put out of order in the file hides none of its neighbours', async () => {
  await using directory = await temporaryFolder();
  const raw = LmdbKeyValue.open(directory.path, { readOnly: false });
  const { database, model, random, useAndRepair } = await filled(raw, 400);
  for (let round = 0; round < 20; round++) {
    const records = [...model.scan(table)];
    const [key] = records[round === 0 ? 0 : random.below(records.length)];
    const offset = random.below(key.length);
    const flipped = Uint8Array.of(key[offset] ^ (1 << random.below(8)));
    const bytes = readFileSync(dataFile(directory.path));
    const file = openSync(dataFile(directory.path), 'r+');
    for (let at = bytes.indexOf(key); at !== -1; at = bytes.indexOf(key, at + 1)) {
      writeSync(file, flipped, 0, 1, at + offset);
    }
    closeSync(file);
    assert.notEqual(corruptedStripes(database, true), 0);
    await useAndRepair();
  }
  await database.close();
});

/** Before its key, a record of LMDB has the length of its value in 4 bytes, flags in 2, and the key's length in 2. */
const [valueLength, keyLength] = [-8, -2];

/** Flips the bits of `mask` in the file, at `offset` from the key of a record. */
function flipInHeader(directory, key, offset, mask) {
  const bytes = readFileSync(dataFile(directory));
  const stored = Buffer.concat([Uint8Array.of(0, 0, key.length, 0), key]);
  const file = openSync(dataFile(directory), 'r+');
  for (let at = bytes.indexOf(stored); at !== -1; at = bytes.indexOf(stored, at + 1)) {
    const position = at + stored.length - key.length + offset;
    writeSync(file, Uint8Array.of(bytes[position] ^ mask), 0, 1, position);
  }
  closeSync(file);
}

test('a record whose key or value has the wrong length in the file is repaired, and its neighbours stay', async () => {
  const flips = [valueLength, keyLength].flatMap((offset) => [1, 2, 4, 16, 64].map((mask) => [offset, mask]));
  for (const [i, [offset, mask]] of flips.entries()) {
    await using directory = await temporaryFolder();
    const raw = LmdbKeyValue.open(directory.path, { readOnly: false });
    const { database, model, write } = await filled(raw, 100);
    flipInHeader(directory.path, keyOf(9 * i), offset, mask);
    assert.notEqual(corruptedStripes(database), 0);
    await write([]);
    assert.deepEqual(dump(raw.scan(table)), dump(model.scan(table)), `mask ${mask} at ${offset}`);
    assert.equal(corruptedStripes(database), 0);
    await database.close();
  }
});

test('a key whose length has become 0 is not taken for the end of its table', async () => {
  await using directory = await temporaryFolder();
  const raw = LmdbKeyValue.open(directory.path, { readOnly: false });
  const { database } = await filled(raw, 100);
  flipInHeader(directory.path, keyOf(0), keyLength, keyOf(0).length);
  assert.notEqual(corruptedStripes(database), 0);
  await assert.rejects(database.write([]), { code: 'DATA_DAMAGED', message: /cannot be reached.*fsck --rebuild/ });
  await database.close();
});

test('two lost neighbours fail their reads and all later writes, with the remedy', async () => {
  const raw = new MemoryKeyValue();
  const { database } = await filled(raw, 100);
  for (const i of [1, 2]) raw.overwrite(table, keyOf(i), undefined);
  const error = { code: 'DATA_DAMAGED', message: /fsck --rebuild/ };
  assert.throws(() => database.get(table, keyOf(1)), error);
  await assert.rejects(database.write([]), error);
  assert.equal(database.spareBytes, 0);
  assert.notEqual(database.get(table, keyOf(99)), undefined);
});

test('stripes go away with their records', async () => {
  const raw = new MemoryKeyValue();
  const { write } = await filled(raw, 0);
  const before = dump(raw.scan('parity'));
  for (const value of [Uint8Array.of(1), undefined]) {
    for (let i = 0; i < 300; i++) await write([{ table, key: keyOf(i), value }]);
  }
  assert.deepEqual(dump(raw.scan('parity')), before);
});

test('what an earlier release has written gets new stripes, and is not taken for corruption', async () => {
  const raw = new MemoryKeyValue();
  const { write } = await filled(raw, 10);
  await write(positionChanges(newPosition()));
  const records = Array.from({ length: 17_000 }, (_, i) => ({ table, key: keyOf(i), value: Uint8Array.of(7) }));
  await raw.write([...records, ...positionChanges(newPosition())]);
  const database = new ParityDatabase(raw);
  await database.write([]);
  assert.equal(corruptedStripes(database), 0);
  raw.overwrite(table, keyOf(16_999), undefined);
  assert.equal([...database.range(table, everything)].length, 17_000);
});

test('a corrupted position of the journal is corrected at the start, and reported later', async () => {
  const raw = new MemoryKeyValue();
  const { write, model } = await filled(raw, 0);
  await write(positionChanges(newPosition()));
  raw.overwrite('meta', positionKey, [positionKey, Uint8Array.of(1)]);
  const database = new ParityDatabase(raw);
  assert.deepEqual(database.get('meta', positionKey), model.get('meta', positionKey));
  const positions = [];
  database.onCorruption((position) => positions.push(position));
  assert.deepEqual(positions, ['meta/00']);
});

test('reads and writes go on while the disk has no room for a repair', async (t) => {
  const raw = new MemoryKeyValue();
  const { database, model, write, useAndRepair } = await filled(raw, 100);
  const rewrite = t.mock.method(raw, 'rewrite', () => Promise.reject(new GrapevineError('DISK_FULL', 'No room.')));
  raw.overwrite(table, keyOf(50), [keyOf(999), Uint8Array.of(1)]);
  for (const i of [50, 51, 52]) await write([{ table, key: keyOf(i), value: undefined }]);
  assert.notEqual(rewrite.mock.callCount(), 0);
  assert.deepEqual(dump(database.range(table, everything)), dump(model.scan(table)));
  rewrite.mock.restore();
  await useAndRepair();
});

test('stripes that do not fit on the disk leave its room to the writes that free space', async (t) => {
  await using directory = await temporaryFolder();
  const raw = LmdbKeyValue.open(directory.path, { readOnly: false });
  // Each stripe is as large as its largest record.
  const record = (i) => ({ table, key: keyOf(i), value: new Uint8Array(i % 32 === 0 ? 250 : 0).fill(1) });
  await raw.write(Array.from({ length: 66_000 }, (_, i) => record(i)));
  const fileBytes = () => statSync(dataFile(directory.path)).size;
  let blocks = 0;
  const statfs = t.mock.method(fs, 'statfs', async () => ({ bsize: 1, blocks, bavail: blocks - fileBytes() }));
  syncBuiltinESMExports();
  t.after(() => {
    statfs.mock.restore();
    syncBuiltinESMExports();
  });
  const deletions = Array.from({ length: 2_000 }, (_, i) => ({ table, key: keyOf(i), value: undefined }));
  for (const freeBytes of [1_300_000, 2_400_000]) {
    blocks = fileBytes() + freeBytes;
    await new ParityDatabase(raw).write(deletions);
    assert.equal(raw.sizes().byTable.get('parity'), 0);
  }
  await raw.close();
});

test('what an earlier release has written past the journal of a full disk is not undone', async () => {
  await using directory = await temporaryFolder();
  const raw = new MemoryKeyValue();
  raw.spareBytes = 0;
  for (const [i, database] of [new ParityDatabase(raw), raw].entries()) {
    const store = await JournaledKeyValue.open(database, directory.path);
    await store.write([{ table, key: keyOf(0), value: Uint8Array.of(i) }]);
    // The earlier release always stops as if the disk had free space.
    if (database === raw) raw.spareBytes = Number.POSITIVE_INFINITY;
    await store.close();
  }
  assert.deepEqual(new ParityDatabase(raw).get(table, keyOf(0)), Uint8Array.of(1));
});

test('a corrupted value is read and repaired without a scan of its table', async (t) => {
  const raw = new MemoryKeyValue();
  const { database, model, write } = await filled(raw, 100);
  raw.overwrite(table, keyOf(50), [keyOf(50), raw.get(table, keyOf(50)).map((byte) => ~byte)]);
  const scan = t.mock.method(raw, 'scan');
  for (let i = 0; i < 3; i++) database.get(table, keyOf(50));
  await write([]);
  assert.deepEqual(
    scan.mock.calls.flatMap((call) => call.arguments),
    ['parity'],
  );
  assert.deepEqual(dump(raw.scan(table)), dump(model.scan(table)));
});

test('only the first read of lost records scans their table', async (t) => {
  const raw = new MemoryKeyValue();
  const { database } = await filled(raw, 100);
  for (const i of [1, 2]) raw.overwrite(table, keyOf(i), undefined);
  const scan = t.mock.method(raw, 'scan');
  for (let i = 0; i < 3; i++) assert.throws(() => database.get(table, keyOf(1)), { code: 'DATA_DAMAGED' });
  assert.deepEqual(
    scan.mock.calls.flatMap((call) => call.arguments),
    ['parity', table],
  );
});
