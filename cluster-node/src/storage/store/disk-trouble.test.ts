import assert from 'node:assert/strict';
import { rename } from 'node:fs/promises';
import { test } from 'node:test';
import { requireRoom } from './disk-room.ts';
import { diskTrouble } from './disk-trouble.ts';

test('free pages of the database count as room for a transaction', async () => {
  assert.ok((await requireRoom(import.meta.dirname, 2 ** 60, () => 2 ** 61)) < 0);
});

test('errors of the disk show clients no path', async () => {
  const folder = import.meta.dirname;
  const full = await requireRoom(folder, 2 ** 60).catch(diskTrouble);
  assert.match(String(full), /until there is free space: its disk has [^/]*$/);
  const failed = await rename(`${folder}/missing`, `${folder}/other`).catch(diskTrouble);
  assert.match(String(failed), /because one failed: ENOENT: no such file or directory, rename$/);
});
