import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import type { Tally } from './run-files.ts';
import { root } from './test-files.ts';

/** What the compiler found out last time: with it, only what has changed since is looked at again. */
const compilerNotes = 'node_modules/.cache/tsc.tsbuildinfo';
const clientNotes = 'node_modules/.cache/tsc-client.tsbuildinfo';
const consoleNotes = 'node_modules/.cache/tsc-console.tsbuildinfo';
const chatNotes = 'node_modules/.cache/tsc-chat.tsbuildinfo';

const checks = [
  {
    name: 'types',
    command: ['tsc', '--noEmit', '--project', '.', '--incremental', '--tsBuildInfoFile', compilerNotes],
  },
  {
    name: 'types of the client library',
    command: ['tsc', '--noEmit', '--project', 'client', '--incremental', '--tsBuildInfoFile', clientNotes],
  },
  {
    name: 'types of the console',
    command: ['tsc', '--noEmit', '--project', 'bff-web/console', '--incremental', '--tsBuildInfoFile', consoleNotes],
  },
  {
    name: 'types of the chat example',
    command: ['tsc', '--noEmit', '--project', 'docs/examples/chat', '--incremental', '--tsBuildInfoFile', chatNotes],
  },
  { name: 'lint and formatting', command: ['biome', 'check', '--error-on-warnings', '.'] },
] as const;

/** Runs the compiler and the linter over everything; what they find goes to the terminal. */
export async function runStaticChecks(): Promise<Tally> {
  const failures: string[] = [];
  for (const { name, command } of checks) {
    const [program, ...args] = command;
    const child = spawn(join(root, 'node_modules/.bin', program), args, { cwd: root, stdio: 'inherit' });
    const [code] = await once(child, 'exit');
    console.log(`${code === 0 ? '✔' : '✖'} ${name}`);
    if (code !== 0) failures.push(`✖ ${name}`);
  }
  return { passed: checks.length - failures.length, failures };
}
