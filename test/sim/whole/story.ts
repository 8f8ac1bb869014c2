import { inspect } from 'node:util';
import { createLogger } from '@grapevine/shared/process/logging.ts';
import type { Logger } from 'pino';
import { Trace } from '../trace.ts';
import type { Time } from './machine/time.ts';

/** A promise of the manual that a run has broken. */
export interface Broken {
  readonly promise: string;
  readonly found: string;
  /** Lines of the story that contain one of these texts explain it. */
  readonly about: readonly string[];
}

interface Line {
  readonly atMs: number;
  readonly kind: 'fault' | 'call' | 'log' | 'warning';
  readonly text: string;
}

/** Lines about a broken promise, and warnings, in the short story. */
const [maxRelated, maxWarnings] = [20, 12];

/** What happened in a run. */
export class Story {
  readonly trace = new Trace();
  readonly broken: Broken[] = [];
  readonly #lines: Line[] = [];
  readonly #time: Time;

  constructor(time: Time) {
    this.#time = time;
  }

  note(kind: Line['kind'], text: string): void {
    this.trace.note(this.#time.nowMs, kind === 'fault' || kind === 'call' ? text : kind);
    this.#lines.push({ atMs: this.#time.nowMs, kind, text });
  }

  /** Notes a broken promise unless `holds`. */
  expect(holds: boolean, promise: string, found: string, ...about: readonly string[]): void {
    if (holds) return;
    this.broken.push({ promise, found, about });
    if (this.broken.length === 1) this.note('fault', `✖ ${promise}: ${found}`);
  }

  /** Drops the lines so far, so that a long run does not fill the memory with them. */
  forget(): void {
    this.#lines.length = 0;
  }

  crashed(name: string, error: unknown): void {
    this.expect(false, 'no process crashes', `${name}: ${inspect(error)}`);
  }

  loggerOf(name: string): Logger {
    const write = (line: string): void => {
      const { level, msg, err, name: _name, time: _time, ...details } = JSON.parse(line);
      const text = [`${name}: ${msg}`, err?.message, Object.keys(details).length > 0 && JSON.stringify(details)];
      this.note(level === 'info' ? 'log' : 'warning', text.filter(Boolean).join(' · '));
      this.expect(!/^(Type|Range|Reference)Error/.test(err?.type), 'no process has a bug', `${name}: ${err?.stack}`);
    };
    return createLogger({ name, level: 'info', destination: { write } });
  }

  /** Returns the faults, the last warnings, and what concerns the first broken promise; or else every line. */
  tell(isWhole = false): string {
    const about = this.broken[0]?.about ?? [];
    const related = this.#lines.filter(({ text }) => about.some((name) => text.includes(name))).slice(-maxRelated);
    const failedAtMs = this.#lines.find(({ text }) => text.startsWith('✖'))?.atMs ?? Number.POSITIVE_INFINITY;
    const warnings = this.#lines.filter(({ kind, atMs }) => kind === 'warning' && atMs <= failedAtMs);
    const chosen = new Set([...related, ...warnings.slice(-maxWarnings)]);
    return this.#lines
      .filter((line) => isWhole || line.kind === 'fault' || chosen.has(line))
      .map(({ atMs, text }) => `${(atMs / 1_000).toFixed(3).padStart(9)} s  ${text}`)
      .join('\n');
  }
}
