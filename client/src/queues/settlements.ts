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
  /** Resolves when the jobs that end together with the last one have ended. */
  readonly others: () => Promise<void>;
  /** Whether the worker gets jobs although it has not settled earlier ones. */
  readonly isAhead: () => boolean;
  /** A call has ended, in whatever way. */
  readonly onSent: (settlements: readonly Settlement[]) => void;
  readonly onError: (error: unknown) => void;
}

/** Retries of a settlement end after this time, in milliseconds: another worker then has the job. */
const settleForMs = 60_000;
/**
 * Longest wait of settlements for more, in milliseconds. Their jobs are delivered again if the worker crashes
 * meanwhile.
 */
const maxGatherMs = 50;
/**
 * Characters of results and stacks in one call. With three bytes each, they stay below the gateway's default limit for
 * a request.
 */
const maxResultCharacters = 256 * 1024;

/**
 * Sends the settlements of a worker, one call at a time. Those that are made meanwhile share the next call. A call
 * costs a signature, and a flush on every node, so a worker that is ahead pauses after a call for as long as that took.
 */
export class Settlements {
  readonly #api: Api;
  readonly #group: string;
  readonly #worker: Settler;
  readonly #unsent: Settlement[] = [];
  #sending: Promise<void> | undefined;
  #isRateLimited = false;

  constructor(api: Api, group: string, worker: Settler) {
    this.#api = api;
    this.#group = group;
    this.#worker = worker;
  }

  /** Whether a call waits because of the rate limit. */
  get isRateLimited(): boolean {
    return this.#isRateLimited;
  }

  add(settlement: Settlement): void {
    this.#unsent.push(settlement);
    this.#sending ??= this.#sendAll();
  }

  async #sendAll(): Promise<void> {
    await this.#worker.others();
    while (this.#unsent.length > 0) {
      const settlements = this.#unsent.splice(0, callSize(this.#unsent));
      const startMs = Date.now();
      await this.#send(settlements);
      const gathers = this.#worker.isAhead() && this.#unsent.length < jobsPerCall / 2;
      this.#worker.onSent(settlements);
      if (gathers) await pause(Math.min(Date.now() - startMs, maxGatherMs));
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
      // After a long failure, the jobs go to other workers. This one continues when the connection is back.
      if (!isRetryable(error)) {
        // Servers before release 0.5.0 reject stacks.
        if (settlements.some(({ stack }) => stack)) await this.#send(settlements.map(({ stack, ...others }) => others));
        else this.#worker.onError(error);
      }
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
