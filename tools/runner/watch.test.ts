import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryFolder } from '../../test/fixtures/temporary-folder.ts';
import { changedFolders } from './watch.ts';

test('names the folders of saved sources, and none that the project ignores', async () => {
  await using folder = await temporaryFolder();
  const save = (path) => writeFileSync(join(folder.path, path), '');
  writeFileSync(join(folder.path, '.gitignore'), 'node_modules/\n');
  for (const name of ['log', 'notes', 'node_modules']) {
    mkdirSync(join(folder.path, name));
    save(`${name}/first.md`);
  }
  await using changes = changedFolders(folder.path);
  const first = changes.next();
  // On macOS, a watch begins a moment after it was asked for.
  using _editor = setInterval(() => ['node_modules/a.ts', 'notes/page.md', 'log/entry.ts'].forEach(save), 50);
  assert.deepEqual((await first).value, ['log']);
});
