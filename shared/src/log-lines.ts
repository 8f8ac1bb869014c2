import type { DestinationStream, Logger } from 'pino';
import type { Clock } from './clock.ts';
import { isoTime } from './iso-time.ts';
import { outputOf } from './logging.ts';

/**
 * Writes the log lines for requests in the same format as `log`, but without pino: formatting a line with pino takes longer than the
 * rest of a short request.
 */
export class LogLines {
  readonly #log: Logger;
  readonly #output: DestinationStream;
  readonly #clock: Clock;
  readonly #name: string;

  constructor(log: Logger, clock: Clock) {
    this.#log = log;
    this.#output = outputOf(log);
    this.#clock = clock;
    this.#name = JSON.stringify(log.bindings()['name']);
  }

  /** Whether the log level includes these lines. */
  get enabled(): boolean {
    return this.#log.isLevelEnabled('info');
  }

  /**
   * Writes a line with level info. `members` are JSON members that each begin with a comma, as `textMember` returns them. They must not
   * contain secrets, because nothing is redacted.
   */
  print(members: string, message: string): void {
    const time = isoTime(this.#clock.wallMs());
    this.#output.write(`{"level":"info","time":"${time}","name":${this.#name}${members},"msg":"${message}"}\n`);
  }
}

/** Returns a JSON member, or an empty text if `value` is undefined. */
export function textMember(name: string, value: string | string[] | undefined): string {
  return value === undefined ? '' : `,"${name}":${JSON.stringify(value)}`;
}

/** Longest path to log. Queries are never logged, because they can contain private data. */
const loggedPathLength = 512;

/** Returns the path of a request target, without its query, as a JSON member. */
export function pathMember(target: string): string {
  const query = target.indexOf('?');
  return textMember('path', target.slice(0, query === -1 ? loggedPathLength : Math.min(query, loggedPathLength)));
}

const thousandths = Array.from({ length: 1_000 }, (_, value) => `.${String(value).padStart(3, '0')}`);

/** Returns milliseconds with three decimal places as a JSON member. Formatting a fraction would take several times as long. */
export function msMember(name: string, ms: number): string {
  const microseconds = Math.round(ms * 1_000);
  return `,"${name}":${Math.floor(microseconds / 1_000)}${thousandths[microseconds % 1_000]}`;
}
