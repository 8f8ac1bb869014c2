import assert from 'node:assert/strict';
import fs, { readdirSync, statSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { describe, it, test } from 'node:test';
import { openNodeStore } from '@grapevine/cluster-node/node/open-node-store.ts';
import { diskDirectory } from '@grapevine/cluster-node/store/data-directory/disk-directory.ts';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';
import { Disk } from '../sim/whole/machine/disk.ts';

async function onDisk(t) {
  const directory = await temporaryFolder();
  t.after(() => directory[Symbol.asyncDispose]());
  return diskDirectory(directory.path);
}

const simulated = async () => new Disk(new SeededRandom(1)).directory({ isAlive: true, wait: async () => {} });

for (const [kind, emptyFolder] of Object.entries({ 'on disk': onDisk, simulated })) {
  describe(`a data directory, ${kind}`, () => {
    it('returns the last text of each file', async (t) => {
      const directory = await emptyFolder(t);
      assert.equal(directory.read('a'), undefined);
      directory.write('a', 'a long text');
      directory.write('a', 'short');
      directory.create('b', 'one');
      directory.overwrite('b', 'three');
      assert.deepEqual([directory.read('a'), directory.read('b')], ['short', 'three']);
      assert.deepEqual(directory.names().toSorted(), ['a', 'b']);
    });

    it('renames a file, also to the name of another one', async (t) => {
      const directory = await emptyFolder(t);
      for (const name of ['a', 'b']) directory.create(name, `text of ${name}`);
      directory.rename('a', 'b');
      assert.deepEqual([directory.names(), directory.read('b')], [['b'], 'text of a']);
    });

    it('neither overwrites nor renames a missing file', async (t) => {
      const directory = await emptyFolder(t);
      const error = { code: 'DATA_DIR_UNUSABLE', message: new RegExp(RegExp.escape(directory.pathOf('a'))) };
      assert.throws(() => directory.overwrite('a', 'text'), error);
      assert.throws(() => directory.rename('a', 'b'), error);
      assert.deepEqual(directory.names(), []);
    });

    it('creates a file in new directories, and appends to it each time it is opened', async (t) => {
      const directory = await emptyFolder(t);
      const before = [];
      for (const content of ['one ', new TextEncoder().encode('two')]) {
        await using file = await directory.open('a/b/c');
        before.push(directory.read('a/b/c'));
        await file.append(content);
        await file.flush();
      }
      assert.deepEqual([...before, directory.read('a/b/c')], ['', 'one ', 'one two']);
      assert.deepEqual(directory.names(), ['a']);
    });

    it('reports its space', async (t) => {
      const { freeBytes, totalBytes } = await (await emptyFolder(t)).space();
      assert.ok(freeBytes > 0 && freeBytes <= totalBytes);
    });

    it('names its database in one line, which other files do not change', async (t) => {
      const directory = await emptyFolder(t);
      if (emptyFolder === onDisk) await (await openNodeStore(directory.pathOf('.'))).close();
      const identity = directory.databaseIdentity();
      directory.write('a', 'text');
      assert.match(identity, /^.+\n$/);
      assert.equal(directory.databaseIdentity(), identity);
    });
  });
}

test('only the owner may use the files and directories on disk', async (t) => {
  const directory = await onDisk(t);
  directory.write('a', 'text');
  directory.create('b', 'text');
  await using _file = await directory.open('c/d');
  const root = directory.pathOf('.');
  const modes = readdirSync(root, { recursive: true }).map((name) => [name, statSync(join(root, name)).mode & 0o777]);
  assert.deepEqual(Object.fromEntries(modes), { a: 0o600, b: 0o600, c: 0o700, 'c/d': 0o600 });
});

test('the name of a new file is flushed too', async (t) => {
  const directory = await onDisk(t);
  const flushed = [];
  const mocked = t.mock.method(fs, 'fsyncSync', (file) => flushed.push(fs.fstatSync(file).isDirectory()));
  syncBuiltinESMExports();
  t.after(() => {
    mocked.mock.restore();
    syncBuiltinESMExports();
  });
  for (const method of ['write', 'create']) {
    directory[method](method, 'text');
    assert.equal(flushed.splice(0).at(-1), true, method);
  }
});
