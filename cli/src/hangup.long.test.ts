import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { closeSync, openSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { fakeGateway, sendProblem } from './commands/command.fixture.ts';

const entry = join(import.meta.dirname, '../../bin/grapevine.js');

/** Ways to start a command, and whether it survives the end of its terminal. Input and output are files. */
const ways: readonly {
  readonly name: string;
  readonly program: string;
  readonly args: readonly string[];
  readonly input: 'r' | 'w';
  readonly output: string;
  readonly outlives: boolean;
}[] = [
  { name: 'plain', program: entry, args: [], input: 'r', output: 'out', outlives: false },
  { name: 'nohup', program: 'nohup', args: [entry], input: 'r', output: 'out', outlives: true },
  {
    name: 'a shell that ignores SIGHUP',
    program: 'sh',
    args: ['-c', 'trap "" HUP; exec "$@"', 'sh', entry],
    input: 'r',
    output: 'out',
    outlives: true,
  },
  // Node cannot detect ignored signals itself. GNU nohup replaces its input by an unreadable device.
  {
    name: 'nohup node, GNU',
    program: 'nohup',
    args: [process.execPath, entry],
    input: 'w',
    output: 'out',
    outlives: true,
  },
  {
    name: 'nohup node, BSD',
    program: 'nohup',
    args: [process.execPath, entry],
    input: 'r',
    output: 'nohup.out',
    outlives: true,
  },
];

for (const { name, program, args, input, output, outlives } of ways) {
  test(`${name}: a command that runs until Ctrl-C ${outlives ? 'survives' : 'ends with'} its terminal`, async () => {
    await using directory = await temporaryFolder();
    await using gateway = await fakeGateway((_request, response) => {
      sendProblem(response, 503, 'UNAVAILABLE', 'not now');
    });
    const path = `${directory.path}/${output}`;
    const files = [openSync('/dev/null', input), openSync(path, 'a')] as const;
    const child = spawn(program, [...args, 'status', '--watch', '0.1', '--json', ...gateway.target], {
      cwd: directory.path,
      stdio: [...files, 'inherit'],
    });
    for (const file of files) closeSync(file);
    const ended = endOf(child);
    try {
      const requests = async (): Promise<number> => (await readFile(path, 'utf8')).split('\n').length - 1;
      await until('the first request', async () => (await requests()) > 0);
      child.kill('SIGHUP');
      if (outlives) {
        const before = await requests();
        await until('two more requests', async () => (await requests()) > before + 1);
        child.kill('SIGTERM');
      }
      assert.equal(await ended, 2, 'the exit code of the last result');
    } finally {
      child.kill('SIGKILL');
    }
  });
}

function endOf(child: ChildProcess): Promise<number | string | null> {
  return new Promise((done, reject) => {
    child.once('error', reject);
    child.once('exit', (code, signal) => done(code ?? signal));
  });
}
