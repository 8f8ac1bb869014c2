import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, describe, test } from 'node:test';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { lockDirectory } from './directory-lock.ts';

const directory = mkdtempSync(join(tmpdir(), 'grapevine-lock-'));
after(() => rmSync(directory, { recursive: true }));

function isTaken(error: unknown): boolean {
  return error instanceof GrapevineError && error.code === 'DATA_DIR_IN_USE' && error.message.includes(directory);
}

describe('the lock of a data directory', () => {
  test('cannot be taken twice until it is released', () => {
    const lock = lockDirectory(directory);
    assert.throws(() => lockDirectory(directory), isTaken);
    lock.release();
    lockDirectory(directory).release();
    assert.deepEqual(readdirSync(directory), ['lock']);
  });

  test('excludes other processes, and ends when its process does, even after SIGKILL', async (t) => {
    const code = `import { lockDirectory } from ${JSON.stringify(new URL('directory-lock.ts', import.meta.url).href)};
      lockDirectory(${JSON.stringify(directory)});
      // What holds the lock must not be collected.
      for (let round = 0; round < 3; round++) await new Promise((resolve) => setImmediate(() => resolve(gc())));
      console.log('locked');
      setInterval(() => {}, 1000);`;
    const holder = spawn(process.execPath, ['--expose-gc', '--input-type=module', '-e', code], {
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    t.after(() => holder.kill('SIGKILL'));
    await once(holder.stdout, 'data');
    assert.throws(() => lockDirectory(directory), isTaken);
    holder.kill('SIGKILL');
    await once(holder, 'exit');
    lockDirectory(directory).release();
  });

  test('reports a directory that cannot be locked', () => {
    assert.throws(
      () => lockDirectory(join(directory, 'nowhere')),
      (error) => error instanceof GrapevineError && error.code === 'DATA_DIR_UNUSABLE' && /nowhere/.test(error.message),
    );
  });
});
