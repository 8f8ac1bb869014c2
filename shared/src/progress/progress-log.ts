import type { Logger } from 'pino';
import type { Clock } from '../ports/clock.ts';
import { Estimator } from './estimator.ts';
import { describeEstimate, type Estimate, type OnProgress } from './progress.ts';

/**
 * Milliseconds before each log line about a step. An hour of work then logs a few pages, and short routine work logs
 * nothing.
 */
const logIntervalMs = 10_000;

interface RunningStep {
  readonly estimator: Estimator;
  readonly estimate: Estimate;
  /** When the next log line is due, by the monotonic clock. */
  readonly dueMs: number;
  readonly isLogged: boolean;
}

/** Logs the progress of long work, and keeps that progress for `status`. */
export class ProgressLog {
  readonly #logger: Logger;
  readonly #clock: Clock;
  /** The running steps by their names. The code has only a handful of names. */
  readonly #steps = new Map<string, RunningStep>();

  constructor(logger: Logger, clock: Clock) {
    this.#logger = logger;
    this.#clock = clock;
  }

  get running(): Estimate[] {
    return Array.from(this.#steps.values(), ({ estimate }) => estimate);
  }

  readonly note: OnProgress = (progress) => {
    const { step } = progress;
    const before = this.#steps.get(step);
    if (progress.hasEnded) {
      this.#steps.delete(step);
      if (before?.isLogged) this.#logger.info({ step }, `${step}: ended`);
      return;
    }
    const nowMs = this.#clock.monotonicMs();
    const { estimator = new Estimator(), dueMs = nowMs + logIntervalMs, isLogged = false } = before ?? {};
    const estimate = estimator.estimate(progress, nowMs);
    const isDue = nowMs >= dueMs;
    if (isDue) this.#logger.info(estimate, describeEstimate(estimate));
    this.#steps.set(step, {
      estimator,
      estimate,
      dueMs: isDue ? nowMs + logIntervalMs : dueMs,
      isLogged: isLogged || isDue,
    });
  };
}
