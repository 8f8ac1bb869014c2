import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';
import { ignoreInGit } from './ignore-in-git.ts';

/** Returns the rules after two calls: the second one must add nothing. */
function rulesAfter(folder) {
  ignoreInGit(folder, ['/secrets/', '/cluster.json']);
  ignoreInGit(folder, ['/secrets/', '/cluster.json']);
  return readFileSync(`${folder}/.gitignore`, 'utf8').match(/^[^#\r\n].*/gm);
}

test('a folder ignores itself', async () => {
  await using folder = await temporaryFolder();
  assert.deepEqual(rulesAfter(folder.path), ['*']);
});

test('at the top of a repository, only the secrets are ignored', async () => {
  await using folder = await temporaryFolder();
  mkdirSync(`${folder.path}/.git`);
  assert.deepEqual(rulesAfter(folder.path), ['/secrets/', '/cluster.json']);
});

test("the user's rules stay", async () => {
  await using folder = await temporaryFolder();
  writeFileSync(`${folder.path}/.gitignore`, '/secrets/\r\nnode_modules');
  assert.deepEqual(rulesAfter(folder.path), ['/secrets/', 'node_modules', '/cluster.json']);
});
