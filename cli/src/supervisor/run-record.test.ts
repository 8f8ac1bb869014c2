import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { test } from 'node:test';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';
import { recordProcesses, remainingProcesses, removeProcessRecord } from './run-record.ts';

test('returns processes of the last run, but no others that reuse their ids', async () => {
  await using directory = await temporaryFolder();
  assert.deepEqual(remainingProcesses(directory.path), []);
  recordProcesses(directory.path, [process.pid, process.ppid]);
  assert.deepEqual(remainingProcesses(directory.path), [process.pid, process.ppid]);
  await writeFile(`${directory.path}/up.pids`, `${process.pid} 1\nnonsense\n`);
  assert.deepEqual(remainingProcesses(directory.path), []);
  removeProcessRecord(directory.path);
  assert.deepEqual(remainingProcesses(directory.path), []);
});
