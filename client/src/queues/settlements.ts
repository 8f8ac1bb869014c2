import type { GrapevineError } from '../client-error.ts';
import type { Api } from '../transport/api.ts';
import { isRetryable, pause } from '../transport/retry.ts';
import { callQueues, jobsPerCall } from './queue-call.ts';

export interface Settlement {
  readonly receipt: string;
  readonly outcome: 'OUTCOME_DONE' | 'OUTCOME_RETRY' | 'OUTCOME_REJECT' | 'OUTCOME_RELEASE';
  readonly reason?: string;
  readonly stack?: string | undefined;
  readonly delayMs?: number;
  /** JSON. */
  readonly result?: string | undefined;
  /** The retry uses no attempt. */
  readonly postpone?: true;
}

/** What settlements need from their worker. */
export interface Settler {
  /** Resolves when other jobs that end in the same moment have ended too, so that their settlements share a call. */
  readonly others: () => Promise<void>;
  /** A call has ended, in whatever way. */
  readonly onSent: (settlements: readonly Settlement[]) => void;
  readonly onError: (error: unknown) => void;
}

/** Retries of a settlement end after this time, in milliseconds: by then, another worker has the job. */
const settleForMs = 60_000;
/**
 * Time between two calls that contain no urgent settlement, in milliseconds. If the worker crashes meanwhile, the jobs
 * of the unsent settlements are delivered again.
 */
const gatherMs = 250;
/**
 * Characters of results and stacks in one call. Even at three bytes per character, a call stays below the gateway's
 * default limit for a request.
 */
const maxResultCharacters = 256 * 1024;

/**
 * Sends the settlements of a worker, one call at a time. Settlements that are made during a call share the next call. A
 * call costs a signature, and a flush on every node, so settlements that may wait are sent at most every `gatherMs`.
 */
export class Settlements {
  readonly #api: Api;
  readonly #group: string;
  readonly #worker: Settler;
  readonly #unsent: Settlement[] = [];
  #sending: Promise<void> | undefined;
  #isRateLimited = false;
  /** When the next call is due, as `Date.now()`. */
  #dueMs = 0;
  readonly #pauses = new Set<() => void>();

  constructor(api: Api, group: string, worker: Settler) {
    this.#api = api;
    this.#group = group;
    this.#worker = worker;
  }

  /** Whether a call waits because of the rate limit. */
  get isRateLimited(): boolean {
    return this.#isRateLimited;
  }

  add(settlement: Settlement, mayWait: boolean | undefined): void {
    // Send when a call is half full, so that the worker can still lease jobs until the response arrives.
    if (this.#unsent.push(settlement) >= jobsPerCall / 2 || !mayWait) this.hurry();
    this.#sending ??= this.#sendAll();
  }

  /** Sends the present settlements as soon as possible. */
  hurry(): void {
    this.#dueMs = 0;
    for (const end of this.#pauses) end();
  }

  async #sendAll(): Promise<void> {
    await this.#worker.others();
    while (this.#unsent.length > 0) {
      // The clock may have been set back.
      const leftMs = Math.min(this.#dueMs - Date.now(), gatherMs);
      if (leftMs > 0) await pause(leftMs, undefined, this.#pauses);
      const settlements = this.#unsent.splice(0, callSize(this.#unsent));
      if (this.#unsent.length === 0) this.#dueMs = Date.now() + gatherMs;
      await this.#send(settlements);
      this.#worker.onSent(settlements);
    }
    this.#sending = undefined;
  }

  async #send(settlements: readonly Settlement[]): Promise<void> {
    const onRetry = ({ code }: GrapevineError): void => {
      this.#isRateLimited = code === 'RATE_LIMITED';
    };
    try {
      await callQueues(this.#api, 'Settle', { group: this.#group, settlements }, { retryForMs: settleForMs, onRetry });
    } catch (error) {
      // After a long failure, the jobs go to other workers. This worker continues when the connection is back.
      if (!isRetryable(error)) this.#worker.onError(error);
    }
    this.#isRateLimited = false;
  }
}

/** Returns how many settlements, from the first, fit into one call. */
function callSize(unsent: readonly Settlement[]): number {
  let characters = 0;
  const end = unsent.findIndex(({ stack = '', result = stack }, i) => {
    characters += result.length;
    return i === jobsPerCall || characters > maxResultCharacters;
  });
  return end === -1 ? unsent.length : end;
}
