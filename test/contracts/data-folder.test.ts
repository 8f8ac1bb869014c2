import assert from 'node:assert/strict';
import fs, { readdirSync, statSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { describe, it, test } from 'node:test';
import { openNodeStore } from '@grapevine/cluster-node/node/open-node-store.ts';
import { diskFolder } from '@grapevine/cluster-node/store/data-folder/disk-folder.ts';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';
import { Disk } from '../sim/whole/machine/disk.ts';

async function onDisk(t) {
  const folder = await temporaryFolder();
  t.after(() => folder[Symbol.asyncDispose]());
  return diskFolder(folder.path);
}

const simulated = async () => new Disk(new SeededRandom(1)).folder({ isAlive: true, wait: async () => {} });

for (const [kind, emptyFolder] of Object.entries({ 'on disk': onDisk, simulated })) {
  describe(`a data folder, ${kind}`, () => {
    it('returns the last text of each file', async (t) => {
      const folder = await emptyFolder(t);
      assert.equal(folder.read('a'), undefined);
      folder.write('a', 'a long text');
      folder.write('a', 'short');
      folder.create('b', 'one');
      folder.overwrite('b', 'three');
      assert.deepEqual([folder.read('a'), folder.read('b')], ['short', 'three']);
      assert.deepEqual(folder.names().toSorted(), ['a', 'b']);
    });

    it('renames a file, also to the name of another one', async (t) => {
      const folder = await emptyFolder(t);
      for (const name of ['a', 'b']) folder.create(name, `text of ${name}`);
      folder.rename('a', 'b');
      assert.deepEqual([folder.names(), folder.read('b')], [['b'], 'text of a']);
    });

    it('neither overwrites nor renames a missing file', async (t) => {
      const folder = await emptyFolder(t);
      const error = { code: 'DATA_DIR_UNUSABLE', message: new RegExp(RegExp.escape(folder.pathOf('a'))) };
      assert.throws(() => folder.overwrite('a', 'text'), error);
      assert.throws(() => folder.rename('a', 'b'), error);
      assert.deepEqual(folder.names(), []);
    });

    it('creates a file in new folders, and appends to it each time it is opened', async (t) => {
      const folder = await emptyFolder(t);
      const before = [];
      for (const content of ['one ', new TextEncoder().encode('two')]) {
        await using file = await folder.open('a/b/c');
        before.push(folder.read('a/b/c'));
        await file.append(content);
        await file.flush();
      }
      assert.deepEqual([...before, folder.read('a/b/c')], ['', 'one ', 'one two']);
      assert.deepEqual(folder.names(), ['a']);
    });

    it('reports its space', async (t) => {
      const { freeBytes, totalBytes } = await (await emptyFolder(t)).space();
      assert.ok(freeBytes > 0 && freeBytes <= totalBytes);
    });

    it('names its database in one line, which other files do not change', async (t) => {
      const folder = await emptyFolder(t);
      if (emptyFolder === onDisk) await (await openNodeStore(folder.pathOf('.'))).close();
      const identity = folder.databaseIdentity();
      folder.write('a', 'text');
      assert.match(identity, /^.+\n$/);
      assert.equal(folder.databaseIdentity(), identity);
    });
  });
}

test('only the owner may use the files and folders on disk', async (t) => {
  const folder = await onDisk(t);
  folder.write('a', 'text');
  folder.create('b', 'text');
  await using _file = await folder.open('c/d');
  const root = folder.pathOf('.');
  const modes = readdirSync(root, { recursive: true }).map((name) => [name, statSync(join(root, name)).mode & 0o777]);
  assert.deepEqual(Object.fromEntries(modes), { a: 0o600, b: 0o600, c: 0o700, 'c/d': 0o600 });
});

test('the name of a new file is flushed too', async (t) => {
  const folder = await onDisk(t);
  const flushed = [];
  const mocked = t.mock.method(fs, 'fsyncSync', (file) => flushed.push(fs.fstatSync(file).isDirectory()));
  syncBuiltinESMExports();
  t.after(() => {
    mocked.mock.restore();
    syncBuiltinESMExports();
  });
  for (const method of ['write', 'create']) {
    folder[method](method, 'text');
    assert.equal(flushed.splice(0).at(-1), true, method);
  }
});
