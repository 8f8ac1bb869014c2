import { type GrapevineError, itemError } from '../client-error.ts';
import type { Draft } from '../message.ts';
import type { Api, Call, Start } from '../transport/api.ts';
import { isTooLarge } from '../transport/json-request.ts';
import { pause, reasonOf, retryForMs } from '../transport/retry.ts';
import { endsWithin } from '../transport/time-limit.ts';
import { uncompressed } from '../transport/uncompressed.ts';
import { whenAborted } from '../transport/when-aborted.ts';
import { FullTopics } from './full-topics.ts';
import { charactersPerRequest, itemsPerRequest, type Published, resultsIn } from './publishing.ts';

/**
 * How long a whole batch waits for new subscriptions to its topics to find their start positions, in milliseconds. That
 * takes one request, unless bff-web hangs. After this time, messages for other topics may overtake.
 */
const keepOrderMs = 1_000;

/** One call of `publish`. */
interface Publish {
  readonly draft: Draft;
  /** The length of the draft as JSON, in characters. */
  readonly length: number;
  readonly resolve: (published: Published) => void;
  readonly reject: (reason: unknown) => void;
}

/**
 * Calls of `publish` that travel together. Their messages are sent in the order of the calls, and each call ends with
 * its own result.
 */
export class Batch {
  readonly #api: Api;
  readonly #path: string;
  /** Calls that have not ended, oldest first. */
  readonly #open = new Set<Publish>();
  readonly #full = new FullTopics();
  /**
   * The latest time for sending a message again after `QUEUE_FULL`. If the wait for free space would end later, the
   * publish fails.
   */
  readonly #lastRetryMs = Date.now() + retryForMs;
  /** The request in progress, or the wait for free space after `QUEUE_FULL`. */
  #current: { readonly publishes: readonly Publish[]; readonly stop: AbortController } | undefined;
  /** The subscriptions that had no start position at the latest call. */
  #after: readonly Start[] = [];

  constructor(api: Api, path: string) {
    this.#api = api;
    this.#path = path;
  }

  async add(draft: Draft, signal: AbortSignal | undefined): Promise<Published> {
    // An option that JSON cannot represent fails here, and so affects no other call.
    const { length } = JSON.stringify(draft);
    this.#after = [...this.#api.starting];
    let cancel: (() => void) | undefined;
    try {
      return await new Promise((resolve, reject) => {
        const publish = { draft, length, resolve, reject };
        this.#open.add(publish);
        if (signal) cancel = whenAborted(signal, () => this.#abort(publish, reasonOf(signal)));
      });
    } finally {
      cancel?.();
    }
  }

  /** Sends one request after another, until all calls have ended. Never rejects. */
  async send(): Promise<void> {
    const starts = this.#startsOf([...this.#open]);
    if (starts.length > 0 && (await endsWithin(keepOrderMs, Promise.all(starts.map(({ find }) => find()))))) {
      this.#after = [];
    }
    try {
      while (this.#open.size > 0) {
        let next = this.#next(this.#after);
        if (next.length === 0) next = this.#next([]);
        await (next.length > 0 ? this.#request(next) : this.#awaitFreeSpace());
      }
    } catch (error) {
      // The error is not about a single message, so more requests would fail in the same way.
      for (const publish of this.#open) this.#fail(publish, error);
    }
  }

  /** The subscriptions for which these calls wait. */
  #startsOf(publishes: readonly Publish[]): Start[] {
    return this.#after.filter(({ selects }) => publishes.some(({ draft }) => selects(draft)));
  }

  /**
   * The oldest calls that wait neither for `starts` nor for free space after `QUEUE_FULL`, as many as one request
   * takes.
   */
  #next(starts: readonly Start[]): Publish[] {
    const next: Publish[] = [];
    let characters = 0;
    this.#full.review();
    for (const publish of this.#open) {
      if (this.#full.has(publish.draft.topic) || starts.some(({ selects }) => selects(publish.draft))) continue;
      characters += publish.length;
      if (next.length === itemsPerRequest || (next.length > 0 && characters > charactersPerRequest)) break;
      next.push(publish);
    }
    return next;
  }

  async #awaitFreeSpace(): Promise<void> {
    const stop = new AbortController();
    this.#current = { publishes: [], stop };
    await pause(this.#full.waitMs ?? 0, stop.signal).catch(() => undefined);
  }

  /**
   * Ends these calls, or throws an error that is not about their messages. Each attempt leaves out the calls that have
   * ended, or are waiting for free space after `QUEUE_FULL`.
   */
  async #request(publishes: readonly Publish[]): Promise<void> {
    let sent = this.#stillOpen(publishes);
    if (sent.length === 0) return;
    const stop = new AbortController();
    this.#current = { publishes, stop };
    let messageError: GrapevineError | undefined;
    const body = (): object => {
      sent = this.#stillOpen(sent);
      return { items: sent.map(({ draft }) => draft) };
    };
    const errorIn = (response: unknown, mayRenew: boolean): GrapevineError | undefined => {
      messageError = this.#finish(sent, response, mayRenew);
      return messageError;
    };
    const after = this.#startsOf(sent);
    const call: Call = { method: 'POST', path: this.#path, headers: uncompressed, body, errorIn, after };
    try {
      await this.#api.call(call, { signal: stop.signal, retryForMs });
    } catch (error) {
      if (stop.signal.aborted) return;
      // An operator or a proxy on the way may have set a lower limit than the default.
      if (isTooLarge(error) && sent.length > 1) {
        const half = Math.ceil(sent.length / 2);
        await this.#request(sent.slice(0, half));
        return this.#request(sent.slice(half));
      }
      const isStored = (error as Partial<GrapevineError> | undefined)?.code === 'WRONG_DATE';
      if (!isStored && !isTooLarge(error) && error !== messageError) throw error;
      for (const publish of this.#stillOpen(sent)) this.#fail(publish, error);
    }
  }

  /**
   * Ends the calls whose messages were stored or refused. If other calls need a retry or a new token, returns the error
   * of one of them.
   */
  #finish(sent: readonly Publish[], response: unknown, mayRenew: boolean): GrapevineError | undefined {
    const results = resultsIn(this.#api, response);
    const full: [Publish, GrapevineError][] = [];
    let unfinished: GrapevineError | undefined;
    for (const [i, publish] of sent.entries()) {
      if (!this.#open.has(publish)) continue;
      const result = results[i];
      if (result?.id !== undefined) {
        this.#open.delete(publish);
        publish.resolve({ id: result.id, heldBy: result.heldBy, idMayChange: result.idMayChange });
        continue;
      }
      const error = itemError(result?.error);
      if (error.code === 'FORBIDDEN' && mayRenew) unfinished = error;
      else if (error.code === 'QUEUE_FULL') full.push([publish, error]);
      else if (error.retryable) unfinished ??= error;
      else this.#fail(publish, error);
    }
    for (const [publish, error] of full) this.#postpone(publish, error);
    // Messages that wait for free space after `QUEUE_FULL` are left out of a retry, which must not be empty.
    return this.#stillOpen(sent).length > 0 ? unfinished : undefined;
  }

  /** If the time for retries is over, all calls for the topic fail. Otherwise a later call would overtake this call. */
  #postpone({ draft: { topic } }: Publish, error: GrapevineError): void {
    if (this.#full.add(topic, error) <= this.#lastRetryMs) return;
    for (const publish of this.#open) if (publish.draft.topic === topic) this.#fail(publish, error);
  }

  /**
   * A request continues as long as it has another message to send. If a wait for free space is aborted, `send` starts
   * the wait again for the remaining calls.
   */
  #abort(publish: Publish, reason: unknown): void {
    this.#fail(publish, reason);
    if (this.#current && this.#stillOpen(this.#current.publishes).length === 0) this.#current.stop.abort();
  }

  #fail(publish: Publish, error: unknown): void {
    this.#open.delete(publish);
    publish.reject(error);
  }

  #stillOpen(publishes: readonly Publish[]): Publish[] {
    return publishes.filter((publish) => this.#open.has(publish) && !this.#full.has(publish.draft.topic));
  }
}
