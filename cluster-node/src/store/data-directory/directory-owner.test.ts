import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { claimDirectory } from './directory-owner.ts';
import { diskDirectory } from './disk-directory.ts';

function directory(t: TestContext): string {
  const path = mkdtempSync(join(tmpdir(), 'grapevine-owner-'));
  t.after(() => rmSync(path, { recursive: true }));
  return path;
}

test('a directory belongs to the node that claims it first', (t) => {
  const path = directory(t);
  claimDirectory(diskDirectory(path), 'node-1');
  claimDirectory(diskDirectory(path), 'node-1');
  assert.throws(() => claimDirectory(diskDirectory(path), 'node-2'), {
    code: 'DATA_DIR_FOREIGN',
    message: /belongs to node-1, this is node-2/,
  });
  assert.equal(readFileSync(join(path, 'owner'), 'utf8'), 'node-1\n');
});

test('a claim interrupted by a crash does not count', (t) => {
  const path = directory(t);
  writeFileSync(join(path, 'owner'), '');
  claimDirectory(diskDirectory(path), 'node-2');
  assert.throws(() => claimDirectory(diskDirectory(path), 'node-1'), { code: 'DATA_DIR_FOREIGN' });
});

test('a directory that cannot be written is unusable', (t) => {
  assert.throws(() => claimDirectory(diskDirectory(join(directory(t), 'gone')), 'node-1'), {
    code: 'DATA_DIR_UNUSABLE',
    message: /gone/,
  });
});
