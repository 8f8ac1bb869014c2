import { setImmediate as nextTurn } from 'node:timers/promises';
import { loopbackExceptions } from '@grapevine/shared/http/loopback-exceptions.ts';
import type { Context, Output } from './context.ts';
import { exitCodes } from './exit-codes.ts';
import { isHangupIgnored } from './hangup.ts';
import { runProgram } from './program.ts';

/**
 * For a terminal that reports 0 columns, as the terminals of CI runners can: wide enough for ids and what follows them.
 */
const assumedColumns = 160;

/** Runs the command that was typed, and returns its exit code. `host` is Node's `process`. */
export async function runCommandLine(
  host: NodeJS.Process,
  own: Pick<Context, 'root' | 'servicesHere'>,
): Promise<number> {
  if (isHangupIgnored(host.env, host.cwd())) {
    host.env['GRAPEVINE_HANGUP'] = 'ignored';
    host.on('SIGHUP', () => {});
  }
  Object.assign(host.env, loopbackExceptions(host.env));
  let isOutputLost = false;
  host.stdout.on('error', ({ code, message }: NodeJS.ErrnoException) => {
    // Lost output is no error if the reader of the pipe has left, or the terminal was closed.
    if (isOutputLost || code === 'EPIPE' || host.stdout.isTTY) return;
    isOutputLost = true;
    host.stderr.write(`grapevine: cannot write the output (${message}).\n`);
  });
  const exitCode = await runProgram(host.argv.slice(2), {
    ...own,
    host,
    stdin: host.stdin,
    stdout: output(host.stdout, host),
    stderr: output(host.stderr, host),
  });
  // Streams report the error of the last write only after the write has returned.
  await nextTurn();
  return isOutputLost && exitCode === exitCodes.ok ? exitCodes.failed : exitCode;
}

function output(stream: NodeJS.WriteStream, host: NodeJS.Process): Output {
  let isClosed = false;
  // When a reader such as `head` closes the pipe, commands that run until Ctrl-C stop. All other commands finish
  // normally, so that their exit code stays right.
  stream.on('error', (error: NodeJS.ErrnoException) => {
    if (error.code !== 'EPIPE') return;
    isClosed = true;
    host.emit('SIGTERM', 'SIGTERM');
  });
  return {
    write: (text) => stream.write(text),
    colour: stream.isTTY && stream.hasColors(),
    columns: stream.isTTY ? stream.columns || assumedColumns : undefined,
    get isClosed() {
      return isClosed;
    },
  };
}
