import type { Vector } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import type { Clock, Timer } from '@grapevine/shared/ports/clock.ts';

/**
 * Maximum number of reads that wait for this node to catch up. At the limit, a new read ends the longest wait. An
 * ordinary wait takes milliseconds, and a caller whose token no node ever reaches must not keep other reads from
 * waiting.
 */
const maxWaiters = 10_000;

interface Waiter {
  readonly required: Vector;
  readonly resolve: (reached: boolean) => void;
  readonly timer: Timer;
}

/** The reads and streams that wait until this node has flushed more. */
export class CommitWaiters {
  readonly #covers: (required: Vector) => boolean;
  readonly #clock: Clock;
  readonly #listeners = new Set<() => void>();
  readonly #waiters = new Set<Waiter>();
  #stopping = false;

  /** `covers` tells whether this node has flushed everything that a vector covers. */
  constructor(covers: (required: Vector) => boolean, clock: Clock) {
    this.#clock = clock;
    this.#covers = covers;
  }

  /** Resolves to true once this node has everything that `required` covers, or to false after `timeoutMs`. */
  waitFor(required: Vector, timeoutMs: number): Promise<boolean> {
    if (this.#covers(required)) return Promise.resolve(true);
    if (timeoutMs <= 0 || this.#stopping) return Promise.resolve(false);
    const [oldest] = this.#waiters;
    if (oldest !== undefined && this.#waiters.size >= maxWaiters) this.#release(oldest, false);
    return new Promise((resolve) => {
      const timer = this.#clock.setTimer(() => this.#release(waiter, false), timeoutMs);
      const waiter = { required, resolve, timer };
      this.#waiters.add(waiter);
    });
  }

  /** Calls back after every commit until the returned function is called. */
  onCommit(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Call it after every commit. */
  advanced(): void {
    for (const waiter of this.#waiters) {
      if (this.#covers(waiter.required)) this.#release(waiter, true);
    }
    for (const listener of this.#listeners) listener();
  }

  /** Ends the wait of all reads with false. Later reads do not wait. */
  stop(): void {
    this.#stopping = true;
    for (const waiter of this.#waiters) this.#release(waiter, false);
  }

  #release(waiter: Waiter, reached: boolean): void {
    waiter.timer.close();
    this.#waiters.delete(waiter);
    waiter.resolve(reached);
  }
}
