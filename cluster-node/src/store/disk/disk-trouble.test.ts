import assert from 'node:assert/strict';
import { rename } from 'node:fs/promises';
import { constants } from 'node:os';
import { test } from 'node:test';
import { getSystemErrorMessage, getSystemErrorName } from 'node:util';
import { diskTrouble, unusable } from './disk-trouble.ts';
import { requireSpace } from './file-system-space.ts';

test('free pages of the database count as room for a transaction', async () => {
  assert.ok((await requireSpace(import.meta.dirname, 2 ** 60, () => 2 ** 61)) < 0);
});

test('errors of the disk show clients no path', async () => {
  const directory = import.meta.dirname;
  const full = await requireSpace(directory, 2 ** 60).catch(diskTrouble);
  assert.match(String(full), /until there is free space: its disk has [^/]*$/);
  const failed = await rename(`${directory}/missing`, `${directory}/other`).catch(diskTrouble);
  assert.match(String(failed), /because one failed: ENOENT: no such file or directory, rename$/);
});

test('a full device, an exceeded quota and an exceeded file size count as a full disk, from Node and from LMDB', () => {
  for (const name of ['ENOSPC', 'EDQUOT', 'EFBIG', 'EIO']) {
    const errno = -constants.errno[name];
    const ofNode = Object.assign(new Error(getSystemErrorMessage(errno)), { errno, code: getSystemErrorName(errno) });
    for (const error of [ofNode, Object.assign(new Error('failed'), { code: -errno })]) {
      const expected = name === 'EIO' ? ['DISK_FAILED', 'DATA_DIR_UNUSABLE'] : ['DISK_FULL', 'DISK_FULL'];
      assert.deepEqual([diskTrouble(error).code, unusable('write', error).code], expected, name);
    }
  }
});
