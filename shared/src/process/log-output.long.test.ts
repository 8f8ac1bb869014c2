import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFile, stat } from 'node:fs/promises';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';

async function log(child: ChildProcess, count: number): Promise<void> {
  child.send(count);
  await once(child, 'message');
}

test('while the disk is full, lines wait in memory; they are written once there is space', async () => {
  await using directory = await temporaryFolder();
  const program = new URL('./log-output.fixture.ts', import.meta.url).pathname;
  const prepare = 'mount -t tmpfs -o size=1m none "$1" && exec "$2" "$3" "$1" > "$1/log"';
  const child = spawn(
    'unshare',
    ['--map-root-user', '--mount', 'sh', '-c', prepare, 'sh', directory.path, process.execPath, program],
    { stdio: ['ignore', 'inherit', 'inherit', 'ipc'] },
  );
  const path = `/proc/${child.pid}/root${directory.path}/log`;
  const written = async (): Promise<number[]> =>
    (await readFile(path, 'utf8')).split('\n').flatMap((line) => {
      // The full disk may truncate the last line.
      return line.endsWith('}') ? [(JSON.parse(line) as { line: number }).line] : [];
    });
  await log(child, 2);
  while ((await written()).length < 2) await setImmediate();
  await log(child, -1);
  const { size } = await stat(path);
  await log(child, 200);
  // The file's last page still has free bytes, although the disk is full.
  while ((await stat(path)).size === size) await setImmediate();
  for (let turn = 0; turn < 50; turn++) await log(child, 1);
  assert.ok((await written()).length < 200);
  await log(child, -2);
  while ((await written()).length < 252) await setImmediate();
  assert.deepEqual(await written(), [0, 1, ...Array(200).keys(), ...Array(50).fill(0)]);
  child.send(0);
  await once(child, 'exit');
});
