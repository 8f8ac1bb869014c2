import type { Clock } from '@grapevine/shared/ports/clock.ts';

interface Waiter {
  readonly size: number;
  readonly end: (isHeld: boolean) => void;
}

/**
 * Lets responses wait until a majority of the voters has entries of this node's own log. Each response holds leases, so
 * `maxInFlight` limits their number.
 */
export class MajorityWait {
  readonly #heldByMajority: () => number;
  readonly #clock: Clock;
  readonly #waiters = new Set<Waiter>();

  /** `heldByMajority` returns how many entries a majority has. */
  constructor(heldByMajority: () => number, clock: Clock) {
    this.#heldByMajority = heldByMajority;
    this.#clock = clock;
  }

  /** Resolves with whether a majority has got the first `size` entries within `timeoutMs`. */
  until(size: number, timeoutMs: number): Promise<boolean> {
    if (size === 0 || size <= this.#heldByMajority()) return Promise.resolve(true);
    return new Promise((resolve) => {
      const end = (isHeld: boolean): void => {
        timer.close();
        this.#waiters.delete(waiter);
        resolve(isHeld);
      };
      const waiter = { size, end };
      const timer = this.#clock.setTimer(() => end(false), timeoutMs);
      this.#waiters.add(waiter);
    });
  }

  /** Call this whenever a voter may have reported more entries. */
  review(): void {
    if (this.#waiters.size === 0) return;
    const held = this.#heldByMajority();
    for (const { size, end } of this.#waiters) if (size <= held) end(true);
  }
}
