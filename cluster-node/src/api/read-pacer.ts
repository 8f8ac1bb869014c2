import type { ServerResponse } from 'node:http';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { Views } from '../views/views.ts';

/** Size from which a response or a step is large, in bytes. A fast node needs about 10 ms for such a response. */
const largeBytes = 1024 * 1024;
/** The rest after a large response, per `largeBytes`. On a fast node, the rest is about as long as the work. */
const restMs = 10;
/** The rest after a large step, as a multiple of the step's duration. A write needs several nodes to be free. */
const restPerStep = 2;
/** Longest rest after a step, in milliseconds. A step can seem very long if the process was frozen. */
const maxRestMs = 2_000;
/**
 * Milliseconds after a pause in which the reads that have waited need not end their steps. Otherwise each of the
 * hundred small counts of an overview could wait for another page of an export.
 */
const graceMs = 25;
/** Longest wait until a BFF has taken a large response, in milliseconds. A frozen BFF never takes the response. */
const maxSendMs = 2_000;
/**
 * Milliseconds after which a read is refused instead of waiting for another pause. That limits the reads that wait, and
 * leaves the BFF time to ask another node.
 */
const maxWaitMs = 2_000;

/** A read in progress. Disposing of it ends its last step. */
export interface PacedRead extends Disposable {
  /** Call this function between two parts of the work. Like `ReadPacer.begin`, it can wait for a pause, or reject. */
  readonly nextStep: () => Promise<void>;
}

interface Step {
  readonly beganMs: number;
  /** `Views.loadedBytes` when the step began. */
  readonly loadedBytes: number;
  /** When reads resumed after the pause before this step. Negative infinity if the read has not waited. */
  readonly resumedMs: number;
}

/**
 * Lets the reads of a principal pause after each large step or response of that principal. A *step* is the work that a
 * node does for a read without interruption. A count or a filter can load many messages in one step, and still have a
 * small response. A series of large steps would leave the node no time for other callers, and a series of large
 * responses would do the same to a BFF.
 *
 * A size is known only afterwards. That is early enough, because a node completes one step before it begins the next.
 */
export class ReadPacer {
  readonly #views: Pick<Views, 'loadedBytes'>;
  readonly #clock: Clock;
  /** For each principal whose reads pause, a promise that resolves at the end of the pause. */
  readonly #pauses = new Map<string, Promise<void>>();
  /** When the first read resumed after a pause. On a busy node, that can be long after the end of the pause. */
  readonly #resumedMs = new WeakMap<Promise<void>, number>();
  /** The step in progress. A step whose read has begun to wait is forgotten, and causes no pause. */
  #step: Step | undefined;

  constructor(views: Pick<Views, 'loadedBytes'>, clock: Clock) {
    this.#views = views;
    this.#clock = clock;
  }

  /** Resolves when a read of `principal` may take its first step. Rejects with `OVERLOADED` after a long wait. */
  async begin(principal: string): Promise<PacedRead> {
    // Reads that have waited for the same write continue at the same moment. Each needs a callback of its own.
    if (this.#step !== undefined) await nextTurn();
    let step: Step;
    const beginStep = (resumedMs = Number.NEGATIVE_INFINITY): undefined => {
      step = this.#beginStep(resumedMs);
    };
    const takeTurn = (): Promise<void> | undefined =>
      this.#pauses.has(principal) ? this.#awaitTurn(principal).then(beginStep) : beginStep();
    await takeTurn();
    return {
      nextStep: () => {
        if (this.#clock.monotonicMs() < step.resumedMs + graceMs) return Promise.resolve();
        this.#endStep(principal, step);
        return nextTurn().then(takeTurn);
      },
      [Symbol.dispose]: () => this.#endStep(principal, step),
    };
  }

  /** Call this method as soon as the `bytes` of a read are written to `response`. */
  sent(principal: string, response: ServerResponse, bytes: number): void {
    if (bytes >= largeBytes) this.#pause(principal, this.#restAfter(response, bytes));
  }

  #beginStep(resumedMs: number): Step {
    const step = { beganMs: this.#clock.monotonicMs(), loadedBytes: this.#views.loadedBytes, resumedMs };
    this.#step = step;
    // A read can wait, for example for the archive. It must not be charged for what other requests load meanwhile.
    setImmediate(() => {
      if (this.#step === step) this.#step = undefined;
    });
    return step;
  }

  #endStep(principal: string, step: Step): void {
    if (this.#step !== step) return;
    this.#step = undefined;
    if (this.#views.loadedBytes - step.loadedBytes < largeBytes) return;
    const stepMs = this.#clock.monotonicMs() - step.beganMs;
    this.#pause(principal, this.#rest(Math.min(restPerStep * stepMs, maxRestMs)));
  }

  /** Begins a pause, or extends the current pause. */
  #pause(principal: string, until: Promise<void>): void {
    const pause = Promise.all([this.#pauses.get(principal), until]).then(() => {
      if (this.#pauses.get(principal) === pause) this.#pauses.delete(principal);
    });
    this.#pauses.set(principal, pause);
  }

  /** Resolves to the time at which the first read resumed after the last pause. */
  async #awaitTurn(principal: string): Promise<number> {
    let resumedMs = this.#clock.monotonicMs();
    const latestMs = resumedMs + maxWaitMs;
    for (let pause = this.#pauses.get(principal); pause !== undefined; pause = this.#pauses.get(principal)) {
      if (this.#clock.monotonicMs() > latestMs) {
        const message = 'This principal has too many large reads at a time. Send fewer reads, or read smaller pages.';
        throw new GrapevineError('OVERLOADED', message, { retryAfterSeconds: 1 });
      }
      await pause;
      // Each read continues in a callback of its own, and so sees a pause that an earlier read has begun.
      await nextTurn();
      resumedMs = this.#resumedMs.getOrInsert(pause, this.#clock.monotonicMs());
    }
    return resumedMs;
  }

  async #restAfter(response: ServerResponse, bytes: number): Promise<void> {
    const taken = Promise.withResolvers<void>();
    const timer = this.#clock.setTimer(taken.resolve, response.closed ? 0 : maxSendMs).unref();
    response.once('close', taken.resolve);
    await taken.promise;
    timer.close();
    await this.#rest((restMs * bytes) / largeBytes);
  }

  #rest(ms: number): Promise<void> {
    return new Promise((resolve) => this.#clock.setTimer(resolve, ms).unref());
  }
}
