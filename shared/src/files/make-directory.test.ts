import assert from 'node:assert/strict';
import { mkdtempDisposableSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { makeDirectory } from './make-directory.ts';

test('creates a directory with its parents, accessible only to the owner; a second call changes nothing', () => {
  using temporary = mkdtempDisposableSync(join(tmpdir(), 'grapevine-'));
  const directory = join(temporary.path, 'a', 'b', 'c');
  makeDirectory(directory);
  makeDirectory(directory);
  assert.equal(statSync(directory).mode & 0o777, 0o700);
});

test('throws if a directory cannot be created: in place of a file, and below a file', () => {
  using temporary = mkdtempDisposableSync(join(tmpdir(), 'grapevine-'));
  const file = join(temporary.path, 'file');
  writeFileSync(file, '');
  assert.throws(() => makeDirectory(file), { code: 'EEXIST' });
  assert.throws(() => makeDirectory(join(file, 'folder')), { code: 'ENOTDIR' });
});

test('accepts a directory that comes into being with its parent, as when two processes create it', () => {
  using temporary = mkdtempDisposableSync(join(tmpdir(), 'grapevine-'));
  makeDirectory(`${temporary.path}/a/b/.`);
  assert.ok(statSync(join(temporary.path, 'a', 'b')).isDirectory());
});
