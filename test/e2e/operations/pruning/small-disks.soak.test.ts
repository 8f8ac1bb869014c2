import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import process from 'node:process';
import { test } from 'node:test';
import { promisify } from 'node:util';

test('three nodes take as much as their disks hold, under kills and audits, and a new one joins', async (t) => {
  const command = [process.execPath, join(import.meta.dirname, 'main.ts'), '--times', '1'];
  const { stdout } = await promisify(execFile)('unshare', ['--map-root-user', '--mount', ...command]);
  assert.match(stdout, /verified +10 kept messages/);
  t.diagnostic(stdout);
});
