import type { ServerResponse } from 'node:http';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';

/** Size from which a response is large, in bytes. A node needs about 10 ms for such a response. */
const largeBytes = 1024 * 1024;
/** The rest after a large response, per `largeBytes`. Other callers get about as much time as the response took. */
const restMs = 10;
/** Longest wait until a BFF has taken a large response, in milliseconds. A frozen BFF never takes the response. */
const maxSendMs = 2_000;
/**
 * Milliseconds after which a read is refused instead of waiting for another pause. That limits the reads that wait, and
 * leaves the BFF time to ask another node.
 */
const maxWaitMs = 2_000;

/**
 * Lets the reads of a principal pause after each large response to that principal. Neither a node nor a BFF can
 * interrupt its work on a response, so a series of large pages would leave no time for other callers.
 *
 * The size of a response is known only afterwards. That is early enough, because a node completes a read from its
 * own disk before it begins the next read.
 */
export class ReadPacer {
  readonly #clock: Clock;
  /** For each principal whose reads pause, a promise that resolves at the end of the pause. */
  readonly #pauses = new Map<string, Promise<void>>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns a promise if a read of `principal` must wait. The promise rejects with `OVERLOADED` after a long wait. */
  turnOf(principal: string): Promise<void> | undefined {
    return this.#pauses.has(principal) ? this.#awaitTurn(principal) : undefined;
  }

  /** Call this method as soon as the `bytes` of a read are written to `response`. */
  sent(principal: string, response: ServerResponse, bytes: number): void {
    if (bytes < largeBytes) return;
    const pause = this.#pauseAfter(response, bytes).then(() => {
      if (this.#pauses.get(principal) === pause) this.#pauses.delete(principal);
    });
    this.#pauses.set(principal, pause);
  }

  async #awaitTurn(principal: string): Promise<void> {
    const latestMs = this.#clock.monotonicMs() + maxWaitMs;
    while (this.#pauses.has(principal)) {
      if (this.#clock.monotonicMs() > latestMs) {
        const message = 'This principal reads too many large pages at a time. Read fewer pages, or smaller pages.';
        throw new GrapevineError('OVERLOADED', message, { retryAfterSeconds: 1 });
      }
      await this.#pauses.get(principal);
      // Each read continues in a callback of its own, and so sees a pause that an earlier read has begun.
      await nextTurn();
    }
  }

  async #pauseAfter(response: ServerResponse, bytes: number): Promise<void> {
    const taken = Promise.withResolvers<void>();
    const timer = this.#clock.setTimer(taken.resolve, response.closed ? 0 : maxSendMs).unref();
    response.once('close', taken.resolve);
    await taken.promise;
    timer.close();
    await new Promise<void>((resolve) => this.#clock.setTimer(resolve, (restMs * bytes) / largeBytes).unref());
  }
}
