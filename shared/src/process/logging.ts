import type { Readable } from 'node:stream';
import { type DestinationStream, type Logger, pino } from 'pino';
import { LogOutput } from './log-output.ts';

export type LogLevel = 'silent' | 'error' | 'warn' | 'info' | 'debug' | 'trace';

export interface LogOptions {
  /** Name of the process, such as `gateway` or `node-2`; every line contains it. */
  readonly name: string;
  readonly level: LogLevel;
  /** Receives the lines. Default: standard output, in batches. */
  readonly destination?: DestinationStream;
  /** The variable JOURNAL_STREAM, by which systemd says that its journal reads the standard output. */
  readonly journalStream?: string | undefined;
}

/** Standard output (stdout(3)). */
const standardOutput = 1;

/**
 * Creates a logger that writes one JSON object per line, with an ISO time. Credentials in the member `headers` are
 * redacted.
 */
export function createLogger(options: LogOptions): Logger {
  const settings = {
    name: options.name,
    level: options.level,
    base: {},
    timestamp: timeMember,
    formatters: { level: (label: string) => ({ level: label }) },
    redact: {
      // Not `*.authorization`: a leading wildcard makes pino inspect every member, which triples the cost of a line.
      paths: ['headers.authorization', 'headers.cookie', 'headers["grapevine-identity"]', 'headers["x-api-key"]'],
      censor: '[redacted]',
    },
  };
  return pino(settings, options.destination ?? new LogOutput(standardOutput, options.journalStream));
}

/**
 * Returns a logger for another service in this process. Both loggers share an output, so that their lines do not mix.
 */
export function renamedLogger(logger: Logger, name: string): Logger {
  return createLogger({ name, level: logger.level as LogLevel, destination: destinationOf(logger) });
}

let lastSecond = { startMs: Number.NaN, text: '' };

/** Returns the same as pino's `isoTime`, but formats each second only once: that took a third of the time of a line. */
function timeMember(): string {
  const nowMs = Date.now();
  const ms = nowMs % 1_000;
  if (nowMs - ms !== lastSecond.startMs)
    lastSecond = { startMs: nowMs - ms, text: new Date(nowMs).toISOString().slice(0, -4) };
  return `,"time":"${lastSecond.text}${String(ms).padStart(3, '0')}Z"`;
}

/**
 * Waits half a second at most for the buffered lines of `logger`, and returns whether all are written. Call this
 * function before the process ends, and after lines that a reader expects at once.
 */
export async function flushLog(logger: Logger): Promise<boolean> {
  const output = destinationOf(logger);
  return !(output instanceof LogOutput) || (await output.end());
}

/**
 * Adds the lines of a child process to the log of this process. If both wrote to one pipe, their lines would get mixed
 * up: only writes of up to 4 KiB are atomic. A line that the child did not complete is dropped.
 */
export function relayLog(child: Readable, logger: Logger): void {
  const output = destinationOf(logger);
  let incomplete = '';
  child.setEncoding('utf8').on('data', (chunk: string) => {
    const text = incomplete + chunk;
    const end = text.lastIndexOf('\n') + 1;
    if (end > 0) output.write(text.slice(0, end));
    incomplete = text.slice(end);
  });
}

function destinationOf(logger: Logger): DestinationStream {
  return Reflect.get(logger, pino.symbols.streamSym) as DestinationStream;
}

/** Longest path to log. */
const loggedPathLength = 512;

/**
 * Returns the path of a request target for a log line. Queries are never logged, because they can contain private data.
 */
export function loggedPath(target: string): string {
  const query = target.indexOf('?');
  return target.slice(0, query === -1 ? loggedPathLength : Math.min(query, loggedPathLength));
}

/** Rounds a duration for a log line to three decimal places. */
export function loggedMs(ms: number): number {
  return Math.round(ms * 1_000) / 1_000;
}
