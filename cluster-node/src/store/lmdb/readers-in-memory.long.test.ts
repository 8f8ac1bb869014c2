import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import process from 'node:process';
import { test } from 'node:test';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';
import { LmdbKeyValue } from './lmdb-key-value.ts';
import { withReadersInMemory } from './readers-in-memory.ts';

test('no file of the directory is mapped for writing, which a frozen file system would block', async () => {
  await using directory = await temporaryFolder();
  const database = LmdbKeyValue.open(directory.path, { readOnly: false });
  const key = Uint8Array.of(1);
  await database.write([{ table: 'meta', key, value: key }]);
  await database.reopen();
  assert.deepEqual(database.get('meta', key), key);
  const mappings = readFileSync('/proc/self/maps', 'utf8').split('\n');
  await database.close();
  const modes = mappings.filter((line) => line.includes(directory.path)).map((line) => line.split(' ')[1]);
  assert.deepEqual(new Set(modes), new Set(['r--s']));
});

test('nothing stays in memory, even if the database cannot be opened', async () => {
  await using memory = await temporaryFolder();
  withReadersInMemory('data.mdb', (directory) => assert.ok(directory.startsWith(memory.path)), memory.path);
  assert.throws(() => withReadersInMemory('data.mdb', () => assert.fail('corrupted'), memory.path), /corrupted/);
  assert.deepEqual(readdirSync(memory.path), []);
});

test('starts that crash on a corrupted database do not fill the memory, and leave other databases alone', async () => {
  await using memory = await temporaryFolder();
  await using corrupted = await temporaryFolder();
  const file = `${corrupted.path}/data.mdb`;
  const crash = `
    import { withReadersInMemory } from '${new URL('./readers-in-memory.ts', import.meta.url)}';
    withReadersInMemory('${file}', () => process.kill(process.pid, 'SIGKILL'), '${memory.path}');`;
  assert.equal(spawnSync(process.execPath, ['--input-type=module', '--eval', crash]).signal, 'SIGKILL');
  withReadersInMemory('data.mdb', String, memory.path);
  assert.equal(readdirSync(memory.path).length, 1);
  withReadersInMemory(file, String, memory.path);
  assert.deepEqual(readdirSync(memory.path), []);
});

test('without shared memory, the table lies beside the data', async () => {
  await using directory = await temporaryFolder();
  assert.equal(withReadersInMemory('db/data.mdb', String, `${directory.path}/missing`), 'db');
});
