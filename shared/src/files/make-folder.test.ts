import assert from 'node:assert/strict';
import { mkdtempDisposableSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { makeFolder } from './make-folder.ts';

test('creates a folder with its parents, accessible only to the owner; a second call changes nothing', () => {
  using temporary = mkdtempDisposableSync(join(tmpdir(), 'grapevine-'));
  const folder = join(temporary.path, 'a', 'b', 'c');
  makeFolder(folder);
  makeFolder(folder);
  assert.equal(statSync(folder).mode & 0o777, 0o700);
});

test('throws if a folder cannot be created: in place of a file, and below a file', () => {
  using temporary = mkdtempDisposableSync(join(tmpdir(), 'grapevine-'));
  const file = join(temporary.path, 'file');
  writeFileSync(file, '');
  assert.throws(() => makeFolder(file), { code: 'EEXIST' });
  assert.throws(() => makeFolder(join(file, 'folder')), { code: 'ENOTDIR' });
});

test('accepts a folder that comes into being with its parent, as when two processes create it', () => {
  using temporary = mkdtempDisposableSync(join(tmpdir(), 'grapevine-'));
  makeFolder(`${temporary.path}/a/b/.`);
  assert.ok(statSync(join(temporary.path, 'a', 'b')).isDirectory());
});
