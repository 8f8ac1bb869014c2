import type { Logger } from 'pino';
import { flushLog } from './logging.ts';
import { type ParentPort, watchParent } from './parent-watch.ts';
import { replaceProcess } from './replace-process.js';

/** A part of a process that must be stopped. `stop` completes pending work within its own deadline. */
export interface Stoppable {
  readonly name: string;
  stop(): Promise<void>;
}

/** The signals and the exit function of a process; `main.ts` passes Node's `process`. */
export interface ProcessPort extends ParentPort {
  on(event: string, listener: (...args: unknown[]) => void): unknown;
  exit(code: number): never;
  readonly execPath: string;
  execve?(file: string, args: readonly string[], env: Readonly<Record<string, string | undefined>>): never;
  /** Whether the channel to the supervisor is open; undefined if the process was started without such a channel. */
  readonly connected?: boolean;
}

/**
 * Deadline for stopping the whole process: longer than any single part needs, shorter than supervisors usually allow
 * (10 s).
 */
const stopDeadlineMs = 9_000;
/** If open requests may take longer, the deadline is this many milliseconds after the deadline of these requests. */
const afterDrainMs = 4_000;

/** Returns the time for stopping a service whose parts give open requests `drainMs`, in milliseconds. */
export function stopDeadlineOf(drainMs = 0): number {
  return Math.max(stopDeadlineMs, drainMs + afterDrainMs);
}

/**
 * Exit code of a process that asks for a restart, such as a node that changes to a new origin (EX_TEMPFAIL of
 * sysexits(3)). Supervisors must not treat this code as a failed start.
 */
export const restartCode = 75;

/**
 * Runs a service until SIGTERM, SIGINT or the end of its supervisor. Then stops its parts in the reverse order of their
 * start and exits with 0. Exits with 1 after an uncaught error, or if stopping fails or takes too long. If the service
 * needs a restart, `ended` resolves with the reason, and the exit code is `restartCode`. `drainMs` is the time that
 * its parts give open requests.
 */
export function runUntilSignalled(
  parts: readonly Stoppable[],
  logger: Logger,
  port: ProcessPort,
  ended?: Promise<string>,
  drainMs = 0,
): void {
  const deadlineMs = stopDeadlineOf(drainMs);
  let stopping = false;
  const exit = (code: number): void => void exitAfterLog(logger, port, code);
  const stop = (reason: string, code: number): void => {
    if (stopping) return;
    stopping = true;
    logger.info({ reason }, 'stopping');
    const timer = setTimeout(() => {
      logger.error({ deadlineMs }, 'did not stop in time');
      exit(1);
    }, deadlineMs);
    timer.unref();
    stopAll(parts, logger).then(
      (clean) => exit(clean ? code : 1),
      () => exit(1),
    );
  };
  void ended?.then((reason) => stop(reason, restartCode));
  port.on('SIGTERM', () => stop('SIGTERM', 0));
  port.on('SIGINT', () => stop('SIGINT', 0));
  // A child whose supervisor was killed must not keep its ports. The supervisor may even end while the child is
  // starting.
  const stopOrphan = (): void => stop('the supervisor has ended', 0);
  if (port.connected === true) port.on('disconnect', stopOrphan);
  else if (port.connected === false) stopOrphan();
  watchParent(port, () => stop('the parent process has ended', 0));
  port.on('uncaughtException', (error) => {
    logger.fatal({ err: error }, 'uncaught exception');
    stop('uncaught exception', 1);
  });
  port.on('unhandledRejection', (error) => {
    logger.fatal({ err: error }, 'unhandled rejection');
    stop('unhandled rejection', 1);
  });
}

/**
 * Ends the process when its log is written, or cannot be written. `exit` waits for a thread that hangs in a write, as
 * to a paused terminal. Replacing the program ends that thread, and keeps the exit code.
 */
export async function exitAfterLog(logger: Logger | undefined, port: ProcessPort, code: number): Promise<void> {
  const isWritten = logger === undefined || (await flushLog(logger));
  if (!isWritten) replaceProcess(port, port.execPath, ['--eval', `require("process").exit(${code})`], {});
  port.exit(code);
}

/** Stops all parts in reverse order, even if some parts fail. Returns whether all stopped without errors. */
export async function stopAll(parts: readonly Stoppable[], logger: Logger): Promise<boolean> {
  let clean = true;
  for (const part of [...parts].reverse()) {
    try {
      await part.stop();
    } catch (error) {
      clean = false;
      logger.error({ err: error, part: part.name }, 'failed to stop a part');
    }
  }
  return clean;
}
