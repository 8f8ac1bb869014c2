/** The program of a `TestProcess`: runs each test file that its parent names, and reports on it. */
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import process from 'node:process';
import { type EventData, mock, run } from 'node:test';
import { pathToFileURL } from 'node:url';
import { inspect } from 'node:util';
import type { Failure } from './file-report.ts';
import { awaitLeftovers, listOpen, trackResources } from './leftovers.ts';

export type TestProcessRequest =
  { readonly type: 'run'; readonly file: string; readonly closingMs: number } | { readonly type: 'list' };

export type TestProcessMessage =
  | { readonly type: 'passed' }
  | { readonly type: 'failed'; readonly failure: Failure }
  | { readonly type: 'output'; readonly text: string }
  | { readonly type: 'open'; readonly resources: readonly string[] }
  | { readonly type: 'ended'; readonly success: boolean; readonly cpuSeconds: number };

trackResources();
process.on('disconnect', () => {
  // Ctrl-C reaches only the runner. The servers that tests have started are in the process group of this process.
  process.on('exit', () => process.kill(-process.pid, 'SIGTERM'));
  process.exit();
});
process.on('message', async (request: TestProcessRequest) => {
  if (request.type === 'list') return send({ type: 'open', resources: listOpen() });
  // Node ends a run when the event loop is empty. A file that leaves a socket open therefore hangs, as it would in a
  // process of its own.
  process.channel?.unref();
  const before = cpuSeconds();
  const success = await runFile(request.file);
  // A test that fails often skips its clean-up, and this process is not used again.
  const left = success ? await awaitLeftovers(request.closingMs) : [];
  if (left.length > 0) fail({ reason: ['left open:', ...left].join('\n') });
  process.channel?.ref();
  send({ type: 'ended', success, cpuSeconds: cpuSeconds() - before });
});

async function runFile(file: string): Promise<boolean> {
  let success = false;
  for await (const { type, data } of run({ files: [file], isolation: 'none' })) {
    if (type === 'test:diagnostic') send({ type: 'output', text: `${data.message}\n` });
    if (type === 'test:pass') reportPass(file, data);
    if (type === 'test:fail') reportFailure(data);
    if (type === 'test:summary') success = data.success;
  }
  mock.reset();
  // Node drops an error that a file throws after it has declared its first test. Another import throws it again.
  await import(pathToFileURL(resolve(file)).href).catch((error) => fail({ reason: inspect(error) }));
  return success;
}

/** A skipped test counts as failed, because a list of skipped tests would be ignored. */
function reportPass(file: string, { name, line, skip, todo, details }: EventData.TestPass): void {
  if (skip !== undefined || todo !== undefined) fail({ name, line, reason: 'skipped; run it, or remove it' });
  else if (name === file) fail({ reason: 'declares no test' });
  else if (details.type !== 'suite') send({ type: 'passed' });
}

function reportFailure({ name, line, details: { error } }: EventData.TestFail): void {
  // A test around the one that failed says nothing new.
  if ('failureType' in error && error.failureType === 'subtestsFailed') return;
  fail({ name, line, reason: inspect(error.cause ?? error) });
}

/** The CPU time of this process and, on Linux, of its descendants that have ended. */
function cpuSeconds(): number {
  const { user, system } = process.cpuUsage();
  const own = (user + system) / 1e6;
  if (process.platform !== 'linux') return own;
  // proc_pid_stat(5): fields 16 and 17, in hundredths of a second. Field 2 is a name in parentheses, which may contain
  // spaces.
  const fields = readFileSync('/proc/self/stat', 'utf8').split(') ').at(-1)?.split(' ') ?? [];
  return own + (Number(fields[13]) + Number(fields[14])) / 100;
}

function fail(failure: Failure): void {
  send({ type: 'failed', failure });
}

function send(message: TestProcessMessage): void {
  process.send?.(message);
}
