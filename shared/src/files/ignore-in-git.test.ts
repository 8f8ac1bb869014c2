import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';
import { ignoreInGit } from './ignore-in-git.ts';

/** Returns the rules after two calls: the second one must add nothing. */
function rulesAfter(directory) {
  ignoreInGit(directory, ['/secrets/', '/cluster.json']);
  ignoreInGit(directory, ['/secrets/', '/cluster.json']);
  return readFileSync(`${directory}/.gitignore`, 'utf8').match(/^[^#\r\n].*/gm);
}

test('a directory ignores itself', async () => {
  await using directory = await temporaryFolder();
  assert.deepEqual(rulesAfter(directory.path), ['*']);
});

test('at the top of a repository, only the secrets are ignored', async () => {
  await using directory = await temporaryFolder();
  mkdirSync(`${directory.path}/.git`);
  assert.deepEqual(rulesAfter(directory.path), ['/secrets/', '/cluster.json']);
});

test("the user's rules stay", async () => {
  await using directory = await temporaryFolder();
  writeFileSync(`${directory.path}/.gitignore`, '/secrets/\r\nnode_modules');
  assert.deepEqual(rulesAfter(directory.path), ['/secrets/', 'node_modules', '/cluster.json']);
});
