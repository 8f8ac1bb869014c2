import type { Clock, Timer } from '@grapevine/shared/ports/clock.ts';
import { trueWallMs } from '../../node-clock.ts';
import { SimCpu } from './cpu.ts';
import { clocksOf, type HostClocks } from './host-clocks.ts';
import type { Time } from './time.ts';

/** A host of the simulated network, whose clock can be wrong. */
export interface Host {
  readonly name: string;
  /** By how much its wall clock was set ahead. What its `HostClocks` gain or lose comes on top. */
  clockAheadMs: number;
  /** The time that its processes take for 1 KiB of work, in milliseconds. Default: none. */
  cpuMsPerKib?: number;
}

/**
 * One run of a program, and its clock. Everything from outside reaches the program through `run`. So a frozen one gets
 * its events late, and a killed one gets none.
 */
export class SimProcess implements Clock {
  readonly host: Host;
  readonly cpu: SimCpu;
  readonly #time: Time;
  readonly #startedMs: number;
  readonly #clocks: HostClocks;
  readonly #onKilled = new Set<() => void>();
  /** Whether a freeze or a slow disk has held it up. */
  hasStalled = false;
  #isAlive = true;
  /** Undefined unless it is frozen. */
  #waiting: (() => void)[] | undefined;

  constructor(host: Host, time: Time) {
    this.host = host;
    this.#time = time;
    this.#clocks = clocksOf(host, time);
    this.#startedMs = this.#clocks.nowMs;
    this.cpu = new SimCpu(time, this, host.cpuMsPerKib ?? 0);
  }

  get isAlive(): boolean {
    return this.#isAlive;
  }

  wallMs(): number {
    return trueWallMs(this.#clocks.nowMs) + this.host.clockAheadMs;
  }

  /** Node needs some time to start, too. */
  monotonicMs(): number {
    return this.#clocks.nowMs - this.#startedMs + 100;
  }

  get lasting(): Clock {
    return {
      wallMs: () => this.wallMs(),
      monotonicMs: () => this.monotonicMs() + this.#clocks.suspendedMs,
      setTimer: (callback, ms) => this.setTimer(callback, ms),
    };
  }

  setTimer(callback: () => void, ms: number): Timer {
    let isClosed = false;
    const cancel = this.#clocks.after(Math.max(1, ms), () => this.run(() => isClosed || callback()));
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
    this.hasStalled ||= this.#clocks.isStopped;
    const handle = (): void => {
      if (!this.#isAlive) return;
      if (this.#waiting === undefined) event();
      else this.#waiting.push(event);
    };
    this.#clocks.run(() => this.cpu.handleEvent(handle));
  }

  freeze(): void {
    this.hasStalled = true;
    this.#waiting ??= [];
  }

  /** Stops its host as a hypervisor does, with all clocks. Returns the function that lets it continue. */
  pause(): () => void {
    this.#clocks.setRate(0);
    return () => this.#clocks.setRate(1);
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
