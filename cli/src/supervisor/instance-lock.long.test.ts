import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readdir } from 'node:fs/promises';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';

test('works on a file system without hard links', async () => {
  await using directory = await temporaryFolder();
  const program = `
    import { lockDataDir } from '${new URL('./instance-lock.ts', import.meta.url)}';
    const lock = (pid) => lockDataDir('${directory.path}', { pid, isAlive: () => true });
    const unlock = await lock(process.pid);
    console.log(await lock(process.ppid).catch(({ code }) => code));
    await unlock();
    await (await lock(process.ppid))();
  `;
  const noLinks = ['--trace=?link,linkat', '--inject=?link,linkat:error=EPERM', '--output=/dev/null'];
  const node = [process.execPath, '--input-type=module', '--eval', program];
  const { stdout } = await promisify(execFile)('strace', ['--follow-forks', ...noLinks, ...node]);
  assert.equal(stdout, 'DATA_DIR_IN_USE\n');
  assert.deepEqual(await readdir(directory.path), []);
});
