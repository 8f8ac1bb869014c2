import { performance } from 'node:perf_hooks';
import type { Clock } from './clock.ts';

/** Shortest period over which the load is averaged, in milliseconds. The period is longer than a garbage collection. */
const periodMs = 250;
/** The part of a period in which the event loop of a busy process has work. Above this share, queues build up. */
const busyShare = 0.9;
/** Milliseconds for which a process is still treated as busy after such a period, because load comes in waves. */
const lastingMs = 2_000;

/**
 * Tells whether a process has no spare CPU time. The process's delays are then caused by load, and are no sign of a
 * failing disk or link. The meter has no timer, so it measures only while it is asked.
 */
export class BusyMeter {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #activeMs: () => number;
  #periodStart: { readonly atMs: number; readonly activeMs: number };
  #busyUntilMs = Number.NEGATIVE_INFINITY;

  /**
   * `activeMs` returns the total time in which the event loop has had work. Default: the active time of this process.
   */
  constructor(clock: Pick<Clock, 'monotonicMs'>, activeMs = (): number => performance.eventLoopUtilization().active) {
    this.#clock = clock;
    this.#activeMs = activeMs;
    this.#periodStart = { atMs: clock.monotonicMs(), activeMs: activeMs() };
  }

  get isBusy(): boolean {
    const atMs = this.#clock.monotonicMs();
    const elapsedMs = atMs - this.#periodStart.atMs;
    if (elapsedMs >= periodMs) {
      const activeMs = this.#activeMs();
      if (activeMs - this.#periodStart.activeMs >= busyShare * elapsedMs) this.#busyUntilMs = atMs + lastingMs;
      this.#periodStart = { atMs, activeMs };
    }
    return atMs < this.#busyUntilMs;
  }
}

/** The port through which other parts ask whether the process is busy. */
export type Cpu = Pick<BusyMeter, 'isBusy'>;
