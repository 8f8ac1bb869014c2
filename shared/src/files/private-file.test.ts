import assert from 'node:assert/strict';
import { mkdir, readdir, readFile, stat, writeFile } from 'node:fs/promises';
import { test } from 'node:test';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';
import { writePrivateFile } from './private-file.ts';

test('of several writes at once, one stays complete', async () => {
  await using directory = await temporaryFolder();
  const texts = ['a'.repeat(100), 'b'.repeat(10), 'c'];
  await Promise.all(texts.map((text) => writePrivateFile(`${directory.path}/file`, text)));
  assert.ok(texts.includes(await readFile(`${directory.path}/file`, 'utf8')));
});

test('a write touches no other file, and leaves none behind if it fails', async () => {
  await using directory = await temporaryFolder();
  await writeFile(`${directory.path}/file.new`, 'a draft', { mode: 0o644 });
  await writePrivateFile(`${directory.path}/file`, 'secret');
  assert.equal((await stat(`${directory.path}/file`)).mode & 0o777, 0o600);
  await mkdir(`${directory.path}/folder`);
  await assert.rejects(writePrivateFile(`${directory.path}/folder`, 'secret'));
  assert.deepEqual((await readdir(directory.path)).sort(), ['file', 'file.new', 'folder']);
});
