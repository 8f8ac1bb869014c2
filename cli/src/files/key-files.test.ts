import assert from 'node:assert/strict';
import { chown, stat, writeFile } from 'node:fs/promises';
import { test } from 'node:test';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';
import { addApiKeyEntry } from './key-files.ts';

test('the file of API keys keeps its owner, even if root adds a key', async () => {
  await using directory = await temporaryFolder();
  const path = `${directory.path}/api-keys.json`;
  await writeFile(path, '{"keys": []}');
  if (process.getuid?.() === 0) await chown(path, 12_345, 12_346);
  const before = await stat(path);
  await addApiKeyEntry(path, { id: 'a'.repeat(16), sha256: 'b'.repeat(64), subject: 'ada', scopes: [] });
  const after = await stat(path);
  assert.deepEqual([after.uid, after.gid, after.mode & 0o777], [before.uid, before.gid, 0o600]);
});
