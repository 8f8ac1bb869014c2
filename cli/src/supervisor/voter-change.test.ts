import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';
import { recordVoters } from './voter-change.ts';

test('voters abstain after a change of their list, and only then', async () => {
  await using directory = await temporaryFolder();
  const used = ['node-1', 'node-2'];
  for (const name of used) mkdirSync(`${directory.path}/${name}`);
  const votesAfter = (voters) => {
    for (const name of used) writeFileSync(`${directory.path}/${name}/queue-votes`, 'voted');
    recordVoters(directory.path, voters);
    return used.map((name) => readFileSync(`${directory.path}/${name}/queue-votes`, 'utf8').trim());
  };
  assert.deepEqual(votesAfter(['node-1']), ['voted', 'voted']);
  assert.deepEqual(votesAfter(['node-1', 'node-2', 'node-3']), ['lost', 'lost']);
  assert.deepEqual(votesAfter(['node-3', 'node-2', 'node-1']), ['voted', 'voted']);
});
