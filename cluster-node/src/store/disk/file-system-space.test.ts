import assert from 'node:assert/strict';
import fs from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import os from 'node:os';
import { afterEach, mock, test } from 'node:test';
import { diskSpace } from './file-system-space.ts';

afterEach(() => {
  mock.restoreAll();
  syncBuiltinESMExports();
});

function reportSpace(space) {
  mock.method(fs, 'statfs', async () => ({ bsize: 4096, frsize: 4096, blocks: 100, bfree: 10, bavail: 10, ...space }));
  syncBuiltinESMExports();
}

test('blocks that are reserved for root are not free, because the root of a container may not use them', async () => {
  mock.method(os, 'userInfo', () => ({ uid: 0 }));
  reportSpace({ bavail: 5 });
  const loadedAgain = await import('./file-system-space.ts?as-root');
  assert.equal((await loadedAgain.diskSpace('.')).freeBytes, 5 * 4096);
});

test('blocks have the size in which the file system counts, not that of its transfers', async () => {
  reportSpace({ bsize: 1024 * 1024 });
  assert.deepEqual(await diskSpace('.'), { freeBytes: 10 * 4096, totalBytes: 100 * 4096 });
});

test('the size of transfers is used if no other is reported', async () => {
  reportSpace({ frsize: undefined });
  assert.equal((await diskSpace('.')).freeBytes, 10 * 4096);
});
