import assert from 'node:assert/strict';
import { chmodSync, copyFileSync, cpSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';
import { open } from 'lmdb';
import { openNodeStore } from '../../node/open-node-store.ts';
import { databaseDirectory, databaseIdentity } from '../data-directory/database-identity.ts';
import { diskDirectory } from '../data-directory/disk-directory.ts';
import { originDatabaseFile, readOriginDatabase } from '../data-directory/origin-database.ts';
import { hasLostVotes, votesRecovered } from '../data-directory/voter-state.ts';
import { tables } from '../key-value.ts';
import { everything } from '../keys.ts';
import { dataFile, LmdbKeyValue } from '../lmdb/lmdb-key-value.ts';
import { compactDirectory } from './compact-directory.ts';
import { compactCopy, finishCompaction, replaceDatabase } from './replace-database.ts';

const fileOf = (path) => dataFile(databaseDirectory(path));
const namesIn = (path) => readdirSync(path, { recursive: true }).sort();
const keepsOriginAndVotes = (path) => [
  readOriginDatabase(diskDirectory(path)) === databaseIdentity(path),
  !hasLostVotes(diskDirectory(path), false),
];

async function withDatabase(path, use) {
  const database = LmdbKeyValue.open(databaseDirectory(path), { readOnly: false });
  try {
    return await use(database);
  } finally {
    await database.close();
  }
}

/** A voter's directory with records of unknown kinds in every table, of which two thirds were erased. */
async function sparseFolder(keys = 12) {
  const directory = await temporaryFolder();
  await (await openNodeStore(directory.path)).close();
  const changes = tables.flatMap((table) =>
    Array.from({ length: table === 'segments' ? keys : 12 }, (_, i) => ({
      table,
      key: Uint8Array.of(i >> 8, i),
      value: Buffer.alloc([0, 300, 1_500, 20_000][i % 4], i % 3 === 0 ? `kept ${table} ${i}.` : 'secret'),
    })),
  );
  await withDatabase(directory.path, async (database) => {
    await database.write(changes);
    await database.write(changes.filter((_, i) => i % 3 > 0).map((one) => ({ ...one, value: Uint8Array.of(1) })));
  });
  diskDirectory(directory.path).write(originDatabaseFile, databaseIdentity(directory.path));
  votesRecovered(diskDirectory(directory.path));
  return directory;
}

test('the file shrinks, and keeps its records, mode, origin and votes, but no erased text', async () => {
  await using directory = await sparseFolder(900);
  const { path } = directory;
  const records = () => withDatabase(path, (database) => tables.map((table) => [...database.range(table, everything)]));
  chmodSync(fileOf(path), 0o640);
  const before = [await records(), namesIn(path), statSync(fileOf(path)).mode];
  assert.ok(readFileSync(fileOf(path)).includes('secret'));
  const { beforeBytes, afterBytes } = await compactDirectory(path);
  assert.ok(afterBytes < beforeBytes / 2);
  assert.equal(statSync(fileOf(path)).size, afterBytes);
  assert.deepEqual([await records(), namesIn(path), statSync(fileOf(path)).mode], before);
  assert.ok(!readFileSync(fileOf(path)).includes('secret'));
  assert.deepEqual(keepsOriginAndVotes(path), [true, true]);
  assert.deepEqual(await compactDirectory(path), { beforeBytes: afterBytes, afterBytes });

  // A later erasure finds all copies of a text.
  await withDatabase(path, async (database) => {
    const positions = Array.from(database.range('segments', everything), ([key]) => ({ table: 'segments', key }));
    await database.write(positions.map((position) => ({ ...position, value: Uint8Array.of(1) })));
    await database.wipe(
      positions.filter((_, i) => i % 200 === 0),
      (write) => write(),
      new AbortController().signal,
    );
  });
  assert.ok(!readFileSync(fileOf(path)).includes('kept segments'));
});

test('a restored backup still counts as a copy', async () => {
  await using directory = await sparseFolder();
  await using backup = await temporaryFolder();
  cpSync(directory.path, backup.path, { recursive: true });
  await compactDirectory(backup.path);
  assert.deepEqual(keepsOriginAndVotes(backup.path), [false, false]);
});

test('after a crash that follows the replacement, the directory keeps its identity, and a backup does not', async () => {
  await using directory = await sparseFolder();
  await using backup = await temporaryFolder();
  copyFileSync(fileOf(directory.path), compactCopy(directory.path));
  await replaceDatabase(directory.path);
  cpSync(directory.path, backup.path, { recursive: true });
  for (const { path } of [directory, backup]) await finishCompaction(path);
  assert.deepEqual(keepsOriginAndVotes(directory.path), [true, true]);
  assert.deepEqual(keepsOriginAndVotes(backup.path), [false, false]);
});

test('too little room, at the start or later, changes nothing and leaves no copy, not even an earlier one', async () => {
  await using directory = await sparseFolder();
  const state = () => [namesIn(directory.path), databaseIdentity(directory.path), readFileSync(fileOf(directory.path))];
  const before = state();
  for (const free of [[4_400_000], [1e9, 1e9, 1e9, 0]]) {
    writeFileSync(compactCopy(directory.path), 'unfinished');
    const measure = async () => ({ freeBytes: free.shift() ?? 1e9, totalBytes: 1e9 });
    await assert.rejects(compactDirectory(directory.path, { measure }), { code: 'DISK_FULL' });
    assert.deepEqual(state(), before);
  }
});

test('refuses a directory without a database, one in use, and one with an unknown table', async () => {
  await using directory = await temporaryFolder();
  await assert.rejects(compactDirectory(directory.path), { code: 'DATA_DIR_UNUSABLE' });
  assert.deepEqual(namesIn(directory.path), []);
  const store = await openNodeStore(directory.path);
  await assert.rejects(compactDirectory(directory.path), { code: 'DATA_DIR_IN_USE' });
  await store.close();
  const file = open(join(directory.path, 'db'), { overlappingSync: false });
  file.openDB({ name: 'later' });
  await file.close();
  await assert.rejects(compactDirectory(directory.path), { code: 'DATA_FORMAT_UNKNOWN' });
});

test('refuses a file in which corruption has put a key out of order', async () => {
  await using directory = await sparseFolder();
  const changes = ['key-1', 'key-2'].map((key) => ({ table: 'runs', key: Buffer.from(key), value: Buffer.of(1) }));
  await withDatabase(directory.path, (database) => database.write(changes));
  const file = fileOf(directory.path);
  writeFileSync(file, readFileSync(file, 'latin1').replaceAll('key-1', 'key-3'), 'latin1');
  await assert.rejects(compactDirectory(directory.path), { code: 'DATA_DAMAGED' });
});
