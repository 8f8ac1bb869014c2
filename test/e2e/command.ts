import { spawn } from 'node:child_process';
import { join, resolve } from 'node:path';
import process from 'node:process';
import { text } from 'node:stream/consumers';
import { inheritedEnvironment } from '../fixtures/inherited-environment.ts';
import { endWithThisProcess } from '../fixtures/started-processes.ts';

const root = resolve(import.meta.dirname, '../..');
/** Timeout of a command, in milliseconds; `up` may wait 30 s for an earlier process. */
const commandMs = 120_000;

export interface CommandResult {
  /** The exit code, or the signal that ended it. */
  readonly ending: number | string;
  readonly stdout: string;
  readonly stderr: string;
}

/** Starts the `grapevine` of `checkout` with `args`, and with the settings in `environment`. */
export function spawnGrapevine(
  args: readonly string[],
  environment: Readonly<Record<string, string>> = {},
  checkout = root,
) {
  const child = spawn(process.execPath, [join(checkout, 'bin/grapevine.js'), ...args], {
    env: { ...inheritedEnvironment(), ...environment },
    stdio: ['ignore', 'pipe', 'pipe'],
    // A separate process group, as in a shell: a signal to the group must not reach the test.
    detached: true,
  });
  // Supervisors stop their children on SIGTERM.
  endWithThisProcess(child, 'SIGTERM');
  const ended = new Promise<number | string>((done, reject) => {
    child.once('error', reject);
    // Not `exit`, which may come before the end of the output.
    child.once('close', (code, signal) => done(code ?? signal ?? 'nothing'));
  });
  return { child, ended };
}

/** Runs `grapevine` with `args` to its end. Kills it after a timeout, so that `ending` is SIGKILL. */
export function grapevine(...args: readonly string[]): Promise<CommandResult> {
  return grapevineWithin(commandMs, ...args);
}

/** Like `grapevine`, with a timeout in milliseconds. */
export async function grapevineWithin(timeoutMs: number, ...args: readonly string[]): Promise<CommandResult> {
  const { child, ended } = spawnGrapevine(args);
  const timer = setTimeout(() => child.kill('SIGKILL'), timeoutMs);
  try {
    const [stdout, stderr, ending] = await Promise.all([text(child.stdout), text(child.stderr), ended]);
    return { ending, stdout, stderr };
  } finally {
    clearTimeout(timer);
  }
}
