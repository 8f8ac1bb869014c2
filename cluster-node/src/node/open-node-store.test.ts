import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { recordingLog } from '@grapevine/test/fixtures/recording-log.ts';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';
import { openNodeStore } from './open-node-store.ts';

test('a node warns if, and only if, it did not close its database last time', async () => {
  await using directory = await temporaryFolder();
  const warns = async () => {
    const { log, lines } = recordingLog();
    const store = await openNodeStore(directory.path, undefined, log);
    await store.close();
    return lines.some((line) => line.includes('did not close its database'));
  };
  assert.deepEqual([await warns(), await warns()], [false, false]);
  writeFileSync(join(directory.path, 'in-use'), '');
  assert.deepEqual([await warns(), await warns()], [true, false]);
});
