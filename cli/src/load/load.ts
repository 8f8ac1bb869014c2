import { access, constants, writeFile } from 'node:fs/promises';
import { constants as system } from 'node:os';
import { join, resolve } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { makeDirectory } from '@grapevine/shared/files/make-directory.ts';
import { systemRandom } from '@grapevine/shared/ports/random.ts';
import { dataDirOf } from '../calls/target.ts';
import { CommandError } from '../command-error.ts';
import { type Context, type HostProcess, stopSignal } from '../context.ts';
import { exitCodes } from '../exit-codes.ts';
import { printable } from '../terminal/printable.ts';
import { ProgressLine } from '../terminal/progress-line.ts';
import { describeBodies } from './bodies.ts';
import { codeOf } from './checks/check.ts';
import type { LoadOptions } from './options.ts';
import { type Profile, readProfile } from './profile.ts';
import type { LoadReport } from './report/load-report.ts';
import { thisMachine } from './report/machine.ts';
import { reportPage } from './report/report-page.ts';
import { summary } from './report/summary.ts';
import { runLoad } from './run-load.ts';
import { remoteTarget, runningTarget } from './target/existing-target.ts';
import type { Target } from './target/target.ts';
import { startTemporaryCluster } from './target/temporary-cluster.ts';

const interruptedCode = 130;
/** npm forwards the signal that the terminal has sent already. A repetition within this time is no second Ctrl-C. */
const echoMs = 1_000;

/**
 * Puts load on a cluster, reports what its clients saw and whether it kept its guarantees, and returns the exit code.
 * The first Ctrl-C ends the load and continues with the report; the second Ctrl-C ends the process.
 */
export async function load(options: LoadOptions, context: Context): Promise<number> {
  try {
    const report = await measure(options, context);
    // The checks are still under way, and would keep the process alive.
    if (report === undefined) context.host.kill(context.host.pid, system.signals.SIGINT);
    if (report === undefined || report.interrupted) return interruptedCode;
    return report.passed ? exitCodes.ok : exitCodes.failed;
  } catch (cause) {
    if (!(cause instanceof CommandError || cause instanceof GrapevineError)) throw cause;
    // Not exit code 1, which would mean that a run took place and failed.
    throw new CommandError(cause.message, exitCodes.unreachable, { cause });
  }
}

/** Returns undefined after a second Ctrl-C. */
async function measure(options: LoadOptions, context: Context): Promise<LoadReport | undefined> {
  const { host, stdout, stderr } = context;
  const { columns } = stderr;
  const terminal = {
    write: (text: string) => stderr.write(text),
    isTTY: columns !== undefined,
    columns: columns || 80,
  };
  const progress = new ProgressLine(terminal, () => performance.now());
  const say = (line: string): void => {
    progress.clear();
    stderr.write(`${printable(line)}\n`);
  };
  const profile: Profile = options.profile === undefined ? {} : await readProfile(options.profile, context);
  if (profile.bodies !== undefined) say(describeBodies(profile.bodies));
  const directory = await writableDirectory(resolve(host.cwd(), options.out ?? '.'));
  using stop = stopSignal(host);
  await using resources = new AsyncDisposableStack();
  let target = await existingTarget(options, context);
  if (target === undefined) {
    if (profile.queue !== undefined) {
      const remedy = 'Start your cluster or name it with --target, and use neither --chaos nor --no-push.';
      throw new CommandError(`a temporary cluster has no workers for the queue ${profile.queue.name}. ${remedy}`);
    }
    say('starting a cluster for this run');
    target = resources.use(await startTemporaryCluster(options, context, stop));
  }
  stop.addEventListener('abort', () =>
    say('no more requests; waiting for the last responses (press Ctrl-C again to end without a report)'),
  );
  const forced = secondStop(host, stop, resources);
  say(`load on ${target.description}`);
  const run = { options, profile, target, machine: thisMachine(host.version), random: systemRandom };
  const report = await Promise.race([
    runLoad({ ...run, onProgress: (line) => progress.show(line), onEvent: say }, stop),
    forced,
  ]);
  progress.clear();
  if (report === undefined) return undefined;
  stdout.write(`${printable(summary(report))}\n`);
  await writeFile(join(directory, 'load-report.json'), `${JSON.stringify(report, undefined, 2)}\n`);
  await writeFile(join(directory, 'load-report.html'), reportPage(report));
  stdout.write(`Written to ${join(directory, 'load-report.html')} and .json.\n`);
  return report;
}

/** Checked before the load: a directory that is not writable must not cost hours of measurements. */
async function writableDirectory(directory: string): Promise<string> {
  try {
    makeDirectory(directory);
    await access(directory, constants.W_OK);
    return directory;
  } catch (cause) {
    throw new CommandError(
      `cannot write the report to ${directory} (${codeOf(cause)}); choose a directory with --out.`,
    );
  }
}

/** The cluster from the options, or the cluster that runs here; undefined when a cluster has to be started. */
async function existingTarget(options: LoadOptions, context: Context): Promise<Target | undefined> {
  if (options.target !== undefined) return remoteTarget(options.target, context);
  if (options.chaos.length > 0 || !options.pushes) return undefined;
  return runningTarget(dataDirOf(context, options));
}

/** Resolves at a stop signal that follows `first`, unless `resources` have ended. */
function secondStop(host: HostProcess, first: AbortSignal, resources: AsyncDisposableStack): Promise<undefined> {
  const { promise, resolve: end } = Promise.withResolvers<undefined>();
  first.addEventListener('abort', async () => {
    await delay(echoMs, undefined, { ref: false });
    if (!resources.disposed) resources.use(stopSignal(host)).addEventListener('abort', () => end(undefined));
  });
  return promise;
}
