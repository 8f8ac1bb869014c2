import type { Draft } from '../message.ts';
import type { Api } from '../transport/api.ts';
import { endOfTurn } from '../transport/end-of-turn.ts';
import { endsWithin } from '../transport/time-limit.ts';
import { Batch } from './batch.ts';
import { type Copies, outboxPath, type Published } from './publishing.ts';

/**
 * Longest time for which calls wait for an earlier batch, in milliseconds. That batch usually ends sooner, but a batch
 * that waits for distant nodes or is being retried must not delay the next.
 */
const maxWaitMs = 5;

/**
 * Collects calls of `publish` in batches, because a request costs far more than a message. A batch has the calls of one
 * turn of the event loop, and the calls that are made while the batch waits for an earlier batch.
 */
export class Publisher {
  readonly #api: Api;
  /** Batches that still take calls, by the path of their requests, which says how many replicas they wait for. */
  readonly #open = new Map<string, Batch>();
  /** The batch that was sent last, by path, until it has ended. */
  readonly #sending = new Map<string, Promise<void>>();

  constructor(api: Api) {
    this.#api = api;
  }

  publish(draft: Draft, copies: Copies, signal: AbortSignal | undefined): Promise<Published> {
    const path = outboxPath(copies);
    let batch = this.#open.get(path);
    if (batch === undefined) {
      batch = new Batch(this.#api, path);
      this.#open.set(path, batch);
      void this.#sendSoon(path, batch);
    }
    return batch.add(draft, signal);
  }

  async #sendSoon(path: string, batch: Batch): Promise<void> {
    const earlier = this.#sending.get(path);
    if (earlier !== undefined) await endsWithin(maxWaitMs, earlier);
    await endOfTurn();
    this.#open.delete(path);
    const sending = batch.send();
    this.#sending.set(path, sending);
    await sending;
    if (this.#sending.get(path) === sending) this.#sending.delete(path);
  }
}
