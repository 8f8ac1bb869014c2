import type { Clock, Timer } from '@grapevine/shared/ports/clock.ts';
import { trueWallMs } from '../../node-clock.ts';
import type { Time } from './time.ts';

/** A host of the simulated network, whose clock can be wrong. */
export interface Host {
  readonly name: string;
  clockAheadMs: number;
}

/**
 * One run of a program, and its clock. Everything from outside reaches the program through `run`. So a frozen one gets
 * its events late, and a killed one gets none.
 */
export class SimProcess implements Clock {
  readonly host: Host;
  readonly #time: Time;
  readonly #startedMs: number;
  /** The time for which its machine was suspended, in milliseconds. Only `lasting` counts it. */
  suspendedMs = 0;
  /** The part of that time in which all clocks stood still, so that not even `lasting` counts it. */
  #pausedMs = 0;
  readonly #onKilled = new Set<() => void>();
  /** Whether a freeze or a slow disk has held it up. */
  hasStalled = false;
  #isAlive = true;
  /** Undefined unless it is frozen. */
  #waiting: (() => void)[] | undefined;

  constructor(host: Host, time: Time) {
    this.host = host;
    this.#time = time;
    this.#startedMs = time.nowMs;
  }

  get isAlive(): boolean {
    return this.#isAlive;
  }

  wallMs(): number {
    return trueWallMs(this.#time.nowMs) + this.host.clockAheadMs;
  }

  /** Node needs some time to start, too. */
  monotonicMs(): number {
    return this.#time.nowMs - this.#startedMs - this.suspendedMs + 100;
  }

  get lasting(): Clock {
    return {
      wallMs: () => this.wallMs(),
      monotonicMs: () => this.monotonicMs() + this.suspendedMs - this.#pausedMs,
      setTimer: (callback, ms) => this.setTimer(callback, ms),
    };
  }

  /** A timer that spans a suspension starts again. */
  setTimer(callback: () => void, ms: number): Timer {
    let isClosed = false;
    let cancel = (): void => {};
    const start = (leftMs: number): void => {
      const { suspendedMs } = this;
      const fire = (): void => (this.suspendedMs > suspendedMs ? start(leftMs) : callback());
      cancel = this.#time.after(leftMs, () => this.run(() => isClosed || fire()));
    };
    start(Math.max(1, ms));
    const timer: Timer = {
      close() {
        isClosed = true;
        cancel();
      },
      unref: () => timer,
    };
    return timer;
  }

  /** Resolves after `ms` milliseconds, which may be less than a timer takes. */
  wait(ms: number): Promise<void> {
    return new Promise((resolve) => this.#time.after(ms, () => this.run(resolve)));
  }

  run(event: () => void): void {
    if (!this.#isAlive) return;
    if (this.#waiting === undefined) event();
    else this.#waiting.push(event);
  }

  freeze(): void {
    this.hasStalled = true;
    this.#waiting ??= [];
  }

  /** Freezes it as a hypervisor does, with all clocks of its host. Returns the function that lets it continue. */
  pause(): () => void {
    const startedMs = this.#time.nowMs;
    this.freeze();
    return () => {
      const ms = this.#time.nowMs - startedMs;
      this.suspendedMs += ms;
      this.#pausedMs += ms;
      this.host.clockAheadMs -= Math.round(ms);
      this.thaw();
    };
  }

  /** Each event gets a turn of its own, before any newer one. */
  thaw(): void {
    const event = this.#waiting?.shift();
    if (event === undefined || !this.#isAlive) this.#waiting = undefined;
    else {
      this.#time.after(0, () => this.thaw());
      event();
    }
  }

  /** Returns the function that removes the listener. */
  onKilled(listener: () => void): () => void {
    this.#onKilled.add(listener);
    return () => this.#onKilled.delete(listener);
  }

  kill(): void {
    this.#isAlive = false;
    for (const listener of this.#onKilled) listener();
    this.#onKilled.clear();
  }
}
