import assert from 'node:assert/strict';
import { readdir, writeFile } from 'node:fs/promises';
import { test } from 'node:test';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';
import { lockDataDir } from './instance-lock.ts';

const holder = { pid: process.pid, isAlive: (pid: number) => pid === process.pid || pid === process.ppid };
const otherHolder = { ...holder, pid: process.ppid };

test('only one process can hold the lock; the error for others names it', async () => {
  await using directory = await temporaryFolder();
  const unlock = await lockDataDir(directory.path, holder);
  await assert.rejects(lockDataDir(directory.path, otherHolder), {
    code: 'DATA_DIR_IN_USE',
    message: new RegExp(`already runs from ${directory.path} \\(process ${process.pid}\\).*--data-dir.*--base-port`),
  });
  await unlock();
  await (await lockDataDir(directory.path, otherHolder))();
  assert.deepEqual(await readdir(directory.path), []);
});

test('locks of ended processes, of processes with a reused id, and invalid locks are ignored', async () => {
  await using directory = await temporaryFolder();
  for (const left of ['999999999 1', `${process.ppid} another-start`, '', 'not a number']) {
    await writeFile(`${directory.path}/up.lock`, left);
    await (await lockDataDir(directory.path, holder))();
  }
});

test('of several processes that find an abandoned lock at the same time, one gets it', async () => {
  await using directory = await temporaryFolder();
  const isAlive = (pid) => pid !== 999999999;
  for (let round = 0; round < 30; round++) {
    await writeFile(`${directory.path}/up.lock`, '999999999 1');
    // Each starts some steps of the file system later than the one before.
    const lock = async (_, i) => {
      for (let step = 0; step < i * (round % 3); step++) await readdir(directory.path);
      return lockDataDir(directory.path, { pid: 999999990 + i, isAlive });
    };
    const results = await Promise.allSettled(Array.from({ length: 6 }, lock));
    const codes = results.map(({ reason }) => reason?.code ?? 'held');
    assert.deepEqual(codes.toSorted(), [...new Array(5).fill('DATA_DIR_IN_USE'), 'held']);
    assert.deepEqual(await readdir(directory.path), ['up.lock']);
  }
});

test('a process that ended while it removed an abandoned lock blocks nobody', async () => {
  await using directory = await temporaryFolder();
  for (const name of ['up.lock', 'up.lock.removal']) await writeFile(`${directory.path}/${name}`, '999999999 1');
  await (await lockDataDir(directory.path, holder))();
  assert.deepEqual(await readdir(directory.path), []);
});
