import type { Time } from './time.ts';

interface PendingTimer {
  readonly dueMs: number;
  readonly run: () => void;
  cancel: () => void;
}

/** What drives all clocks and timers of one host. It can run at a wrong rate, or stand still with the whole host. */
export class HostClocks {
  /** The time for which the host was suspended, in milliseconds. Its uptime counts it, unlike its monotonic clocks. */
  suspendedMs = 0;
  readonly #time: Time;
  readonly #timers = new Set<PendingTimer>();
  #rate = 1;
  /** The simulated time at which the rate last changed. */
  #changedMs = 0;
  #gainedBeforeMs = 0;
  /** The events that wait for the host to continue. Undefined while it runs. */
  #held: (() => void)[] | undefined;

  constructor(time: Time) {
    this.#time = time;
  }

  /** By how much these clocks have run ahead of the simulated time, in milliseconds; negative if they are behind. */
  get gainedMs(): number {
    return this.#gainedBeforeMs + (this.#time.nowMs - this.#changedMs) * (this.#rate - 1);
  }

  get nowMs(): number {
    return this.#time.nowMs + this.gainedMs;
  }

  get isStopped(): boolean {
    return this.#rate === 0;
  }

  /** Calls `run` once these clocks have advanced by `ms`. Returns the function that cancels it. */
  after(ms: number, run: () => void): () => void {
    const timer = { dueMs: this.nowMs + ms, run, cancel: () => {} };
    this.#timers.add(timer);
    this.#arm(timer, ms);
    return () => {
      timer.cancel();
      this.#timers.delete(timer);
    };
  }

  /** Calls `event` as soon as the host runs. */
  run(event: () => void): void {
    if (this.#held === undefined) event();
    else this.#held.push(event);
  }

  /** The right rate is 1. At 0, the host does nothing at all. */
  setRate(rate: number): void {
    this.#gainedBeforeMs = this.gainedMs;
    this.#changedMs = this.#time.nowMs;
    this.#rate = rate;
    for (const timer of this.#timers) this.#arm(timer, Math.max(0, timer.dueMs - this.nowMs));
    if (this.isStopped) this.#held ??= [];
    else this.#release();
  }

  #arm(timer: PendingTimer, leftMs: number): void {
    timer.cancel();
    if (this.isStopped) return;
    timer.cancel = this.#time.after(leftMs / this.#rate, () => {
      this.#timers.delete(timer);
      timer.run();
    });
  }

  /** Each event gets a turn of its own, before any newer one. */
  #release(): void {
    const event = this.#held?.shift();
    if (event === undefined) this.#held = undefined;
    else {
      this.#time.after(0, () => this.#release());
      event();
    }
  }
}

const byHost = new WeakMap<object, HostClocks>();

/** All processes of a host share its clocks. */
export function clocksOf(host: object, time: Time): HostClocks {
  return byHost.getOrInsertComputed(host, () => new HostClocks(time));
}
