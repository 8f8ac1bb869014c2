import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';
import { commitOf } from './release.ts';

test('the commit is that of the checkout itself, and unknown elsewhere', async () => {
  await using directory = await temporaryFolder();
  const git = (...args: readonly string[]): string =>
    execFileSync('git', ['-c', 'user.name=a', '-c', 'user.email=a@b', ...args], {
      cwd: directory.path,
      encoding: 'utf8',
    });
  assert.equal(commitOf(directory.path), 'unknown');
  git('init', '--quiet');
  assert.equal(commitOf(directory.path), 'unknown');
  git('commit', '--quiet', '--allow-empty', '--message', 'first');
  assert.equal(commitOf(directory.path), git('rev-parse', 'HEAD').slice(0, 12));
  // A copy without its repository, within another one.
  const copy = join(directory.path, 'copy');
  await mkdir(copy);
  assert.equal(commitOf(copy), 'unknown');
});
