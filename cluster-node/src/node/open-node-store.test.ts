import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync, readlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { OriginLog } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { recordingLog } from '@grapevine/test/fixtures/recording-log.ts';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';
import { databaseDirectory } from '../store/data-directory/database-identity.ts';
import { everything, metaKey } from '../store/keys.ts';
import { LmdbKeyValue } from '../store/lmdb/lmdb-key-value.ts';
import { ParityDatabase } from '../store/parity/parity-database.ts';
import { openNodeStore } from './open-node-store.ts';

test('a node warns if, and only if, it did not close its database last time', async () => {
  await using directory = await temporaryFolder();
  const warns = async () => {
    const { log, lines } = recordingLog();
    const store = await openNodeStore(directory.path, undefined, log);
    await store.close();
    return lines.some((line) => line.includes('did not close its database'));
  };
  assert.deepEqual([await warns(), await warns()], [false, false]);
  writeFileSync(join(directory.path, 'in-use'), '');
  assert.deepEqual([await warns(), await warns()], [true, false]);
});

function openFilesIn(directory) {
  const descriptors = readdirSync('/proc/self/fd').map((name) => join('/proc/self/fd', name));
  const files = descriptors.filter((path) => existsSync(path)).map((path) => readlinkSync(path));
  return files.filter((file) => file.startsWith(directory));
}

/** Changes that make the next start fail before the journal is opened, and after that. */
const obstacles = {
  DATA_FORMAT_UNKNOWN: () => [{ table: 'meta', key: metaKey('schema'), value: Uint8Array.of(0, 99) }],
  DATA_DAMAGED: (database) =>
    ['tiles', 'segments'].flatMap((table) =>
      Array.from(database.range(table, everything), ([key]) => ({ table, key, value: undefined })),
    ),
};

for (const [code, obstacle] of Object.entries(obstacles)) {
  test(`a start that fails with ${code} leaves nothing open that could write under the next start`, async () => {
    await using directory = await temporaryFolder();
    const store = await openNodeStore(directory.path);
    await store.log.commit([new OriginLog('a').segment([{ body: 'text' }])]);
    await store.close();
    const database = LmdbKeyValue.open(databaseDirectory(directory.path), { readOnly: false });
    await new ParityDatabase(database).write(obstacle(database));
    await database.close();
    await assert.rejects(openNodeStore(directory.path), { code });
    assert.deepEqual(openFilesIn(directory.path), []);
  });
}

test('a start that cannot open the tables of its database leaves nothing open', async () => {
  await using directory = await temporaryFolder();
  await (await openNodeStore(directory.path)).close();
  const file = join(databaseDirectory(directory.path), 'data.mdb');
  const bytes = readFileSync(file);
  const pageBytes = 4_096;
  // The first two pages are LMDB's headers.
  for (let at = 2 * pageBytes; at < bytes.length; at += pageBytes) {
    if (bytes.subarray(at, at + pageBytes).includes('segments')) bytes.fill(0, at, at + pageBytes);
  }
  writeFileSync(file, bytes);
  await assert.rejects(openNodeStore(directory.path), { code: 'DATA_DAMAGED' });
  assert.deepEqual(openFilesIn(directory.path), []);
});
