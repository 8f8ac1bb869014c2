import assert from 'node:assert/strict';
import { chmodSync, copyFileSync, cpSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';
import { open } from 'lmdb';
import { openNodeStore } from '../../node/open-node-store.ts';
import { databaseFolder, databaseIdentity } from '../data-folder/database-identity.ts';
import { diskFolder } from '../data-folder/disk-folder.ts';
import { originDatabaseFile, readOriginDatabase } from '../data-folder/origin-database.ts';
import { hasLostVotes, votesRecovered } from '../data-folder/voter-state.ts';
import { tables } from '../key-value.ts';
import { everything } from '../keys.ts';
import { dataFile, LmdbKeyValue } from '../lmdb/lmdb-key-value.ts';
import { compactFolder } from './compact-folder.ts';
import { compactCopy, finishCompaction, replaceDatabase } from './replace-database.ts';

const fileOf = (path) => dataFile(databaseFolder(path));
const namesIn = (path) => readdirSync(path, { recursive: true }).sort();
const keepsOriginAndVotes = (path) => [
  readOriginDatabase(diskFolder(path)) === databaseIdentity(path),
  !hasLostVotes(diskFolder(path), false),
];

async function withDatabase(path, use) {
  const database = LmdbKeyValue.open(databaseFolder(path), { readOnly: false });
  try {
    return await use(database);
  } finally {
    await database.close();
  }
}

/** A voter's folder with records of unknown kinds in every table, of which two thirds were erased. */
async function sparseFolder(keys = 12) {
  const folder = await temporaryFolder();
  await (await openNodeStore(folder.path)).close();
  const changes = tables.flatMap((table) =>
    Array.from({ length: table === 'segments' ? keys : 12 }, (_, i) => ({
      table,
      key: Uint8Array.of(i >> 8, i),
      value: Buffer.alloc([0, 300, 1_500, 20_000][i % 4], i % 3 === 0 ? `kept ${table} ${i}.` : 'secret'),
    })),
  );
  await withDatabase(folder.path, async (database) => {
    await database.write(changes);
    await database.write(changes.filter((_, i) => i % 3 > 0).map((one) => ({ ...one, value: Uint8Array.of(1) })));
  });
  diskFolder(folder.path).write(originDatabaseFile, databaseIdentity(folder.path));
  votesRecovered(diskFolder(folder.path));
  return folder;
}

test('the file shrinks, and keeps its records, mode, origin and votes, but no erased text', async () => {
  await using folder = await sparseFolder(900);
  const { path } = folder;
  const records = () => withDatabase(path, (database) => tables.map((table) => [...database.range(table, everything)]));
  chmodSync(fileOf(path), 0o640);
  const before = [await records(), namesIn(path), statSync(fileOf(path)).mode];
  assert.ok(readFileSync(fileOf(path)).includes('secret'));
  const { beforeBytes, afterBytes } = await compactFolder(path);
  assert.ok(afterBytes < beforeBytes / 2);
  assert.equal(statSync(fileOf(path)).size, afterBytes);
  assert.deepEqual([await records(), namesIn(path), statSync(fileOf(path)).mode], before);
  assert.ok(!readFileSync(fileOf(path)).includes('secret'));
  assert.deepEqual(keepsOriginAndVotes(path), [true, true]);
  assert.deepEqual(await compactFolder(path), { beforeBytes: afterBytes, afterBytes });

  // A later erasure finds all copies of a text.
  await withDatabase(path, async (database) => {
    const places = Array.from(database.range('segments', everything), ([key]) => ({ table: 'segments', key }));
    await database.write(places.map((place) => ({ ...place, value: Uint8Array.of(1) })));
    await database.wipe(
      places.filter((_, i) => i % 200 === 0),
      (write) => write(),
      new AbortController().signal,
    );
  });
  assert.ok(!readFileSync(fileOf(path)).includes('kept segments'));
});

test('a restored backup still counts as a copy', async () => {
  await using folder = await sparseFolder();
  await using backup = await temporaryFolder();
  cpSync(folder.path, backup.path, { recursive: true });
  await compactFolder(backup.path);
  assert.deepEqual(keepsOriginAndVotes(backup.path), [false, false]);
});

test('after a crash that follows the replacement, the folder keeps its identity, and a backup does not', async () => {
  await using folder = await sparseFolder();
  await using backup = await temporaryFolder();
  copyFileSync(fileOf(folder.path), compactCopy(folder.path));
  await replaceDatabase(folder.path);
  cpSync(folder.path, backup.path, { recursive: true });
  for (const { path } of [folder, backup]) await finishCompaction(path);
  assert.deepEqual(keepsOriginAndVotes(folder.path), [true, true]);
  assert.deepEqual(keepsOriginAndVotes(backup.path), [false, false]);
});

test('too little room, at the start or later, changes nothing and leaves no copy, not even an earlier one', async () => {
  await using folder = await sparseFolder();
  const state = () => [namesIn(folder.path), databaseIdentity(folder.path), readFileSync(fileOf(folder.path))];
  const before = state();
  for (const free of [[4_400_000], [1e9, 1e9, 1e9, 0]]) {
    writeFileSync(compactCopy(folder.path), 'unfinished');
    const measure = async () => ({ freeBytes: free.shift() ?? 1e9, totalBytes: 1e9 });
    await assert.rejects(compactFolder(folder.path, { measure }), { code: 'DISK_FULL' });
    assert.deepEqual(state(), before);
  }
});

test('refuses a folder without a database, one in use, and one with an unknown table', async () => {
  await using folder = await temporaryFolder();
  await assert.rejects(compactFolder(folder.path), { code: 'DATA_DIR_UNUSABLE' });
  assert.deepEqual(namesIn(folder.path), []);
  const store = await openNodeStore(folder.path);
  await assert.rejects(compactFolder(folder.path), { code: 'DATA_DIR_IN_USE' });
  await store.close();
  const file = open(join(folder.path, 'db'), { overlappingSync: false });
  file.openDB({ name: 'later' });
  await file.close();
  await assert.rejects(compactFolder(folder.path), { code: 'DATA_FORMAT_UNKNOWN' });
});

test('refuses a file in which corruption has put a key out of order', async () => {
  await using folder = await sparseFolder();
  const changes = ['key-1', 'key-2'].map((key) => ({ table: 'runs', key: Buffer.from(key), value: Buffer.of(1) }));
  await withDatabase(folder.path, (database) => database.write(changes));
  const file = fileOf(folder.path);
  writeFileSync(file, readFileSync(file, 'latin1').replaceAll('key-1', 'key-3'), 'latin1');
  await assert.rejects(compactFolder(folder.path), { code: 'DATA_DAMAGED' });
});
