import type { Grapevine, Message, Outbox, OutboxChange, PublishOptions, UnsentMessage } from '../connect.ts';
import { isBlob } from '../json-text.ts';
import { draftOf, randomKey, readDraft, unsentFrom } from '../message.ts';
import { pause, retryForMs } from '../transport/retry.ts';
import { type WaitingMessage, writeHeader } from './message-list.ts';

/**
 * Keeps calls with the same name in order, although a request can be retried or overtaken. While a call is under way,
 * later calls wait. They then start in the same turn, so that the client sends them in one batch.
 */
class InOrder {
  /** By name, the calls that wait. A name is here while one of its calls is under way. */
  readonly #waiting = new Map<string, (() => Promise<void>)[]>();

  run(name: string, call: () => Promise<unknown>): Promise<void> {
    return new Promise((resolve, reject) => {
      const start = (): Promise<void> => call().then(() => resolve(), reject);
      const waiting = this.#waiting.get(name);
      if (waiting === undefined) void this.#runAll(name, [start]);
      else waiting.push(start);
    });
  }

  async #runAll(name: string, waiting: (() => Promise<void>)[]): Promise<void> {
    this.#waiting.set(name, waiting);
    while (waiting.length > 0) await Promise.all(waiting.splice(0).map((start) => start()));
    this.#waiting.delete(name);
  }
}

/**
 * The most refused writes that are kept. A user does not look through more, and each write can be as large as a
 * picture.
 */
const maxRefused = 100;
/** How often an outbox with messages is polled, in milliseconds. The outbox does not report what other tabs send. */
const recheckMs = 5_000;
/** Time between two checks whether the earlier writes of a key have ended, in milliseconds: less than a request. */
const pollMs = 20;

export type WriteOptions = Pick<PublishOptions, 'headers' | 'contentType'>;

/** A write has begun or ended. `dismissed`: it was refused, and the user has seen that. */
export interface WriteChange {
  readonly state: OutboxChange['state'] | 'dismissed';
  readonly message: UnsentMessage;
}

/**
 * The writes of all hooks of a provider that are not stored yet, and the writes that the outbox has found refused. They
 * outlast the stores, because the user may leave a topic and come back.
 */
export class WaitingWrites {
  readonly #client: Grapevine;
  readonly #outbox: Outbox | undefined;
  readonly #order = new InOrder();
  readonly #listeners = new Set<(change: WriteChange) => void>();
  /** By idempotency key, oldest first. */
  readonly #waiting = new Map<string, UnsentMessage>();
  /** The idempotency keys of writes that are on their way into the outbox. */
  readonly #storing = new Set<string>();
  /** By topic and key: resolves when the writes that wait for the content of a `Blob` have got their turn. */
  readonly #reading = new Map<string, Promise<unknown>>();
  #refused: readonly WaitingMessage[] = [];
  /** While the outbox is being read, the idempotency keys of the writes that have changed meanwhile. */
  #changedMeanwhile: Set<string> | undefined;
  #recheck: ReturnType<typeof setTimeout> | undefined;
  #isStarted = false;
  #isHidden = false;

  constructor(client: Grapevine, outbox: Outbox | undefined) {
    this.#client = client;
    this.#outbox = outbox;
  }

  /** Oldest first. */
  waitingIn(topic: string): UnsentMessage[] {
    return [...this.#waiting.values()].filter((write) => write.topic === topic);
  }

  /** Oldest first. */
  refusedIn(topic: string): WaitingMessage[] {
    return this.#refused.filter((write) => write.topic === topic);
  }

  /**
   * Whether a waiting write will replace a stored message. The write that created the message does not count: it can
   * still be waiting for its response.
   */
  willReplace({ topic, key, headers }: Message): boolean {
    if (key === undefined) return false;
    const writes = this.waitingIn(topic).filter((write) => write.key === key);
    const last = writes.at(-1)?.idempotencyKey;
    return this.#reading.has(`${topic} ${key}`) || (last !== undefined && last !== headers[writeHeader]);
  }

  readonly dismiss = (refused: WaitingMessage): void => {
    this.#refused = this.#refused.filter((write) => write !== refused);
    this.#report({ state: 'dismissed', message: refused });
  };

  /** Returns a function that ends the calls of `listener`. */
  watch(listener: (change: WriteChange) => void): () => void {
    this.#listeners.add(listener);
    void this.#readOutbox();
    return () => void this.#listeners.delete(listener);
  }

  /** Follows the outbox, until the returned function is called. */
  start(): () => void {
    this.#isStarted = true;
    const stop = this.#outbox?.watch((change) => this.#takeFromOutbox(change));
    return () => {
      this.#isStarted = false;
      clearTimeout(this.#recheck);
      this.#recheck = undefined;
      stop?.();
    };
  }

  /** Forgets all writes, because their author has left. Writes in the outbox stay there. */
  hide(): void {
    this.#isHidden = true;
    this.#waiting.clear();
    this.#refused = [];
  }

  /** Undoes `hide` for the writes in the outbox. */
  show(): void {
    this.#isHidden = false;
    void this.#readOutbox();
  }

  /**
   * Resolves when the write is in the outbox, or, without an outbox, when the write is stored. If this rejects, the
   * write is no longer shown.
   */
  async publish(topic: string, key: string, body: unknown, given: WriteOptions): Promise<void> {
    const outbox = this.#outbox;
    const idempotencyKey = randomKey();
    const options = { ...given, key, idempotencyKey, headers: { ...given.headers, [writeHeader]: idempotencyKey } };
    const name = `${topic} ${key}`;
    const isLate = isBlob(body) || this.#reading.has(name);
    // The outbox reserves a position for a `Blob` while reading it, and then reports the `Blob` and the later writes in
    // order.
    if (outbox !== undefined && isLate) return this.#inTurn(name, outbox.publish(topic, body, options));
    const draft = isLate ? await this.#inTurn(name, readDraft(topic, body, options)) : draftOf(topic, body, options);
    const message = unsentFrom(draft);
    this.#storing.add(idempotencyKey);
    this.#apply({ state: 'waiting', message });
    try {
      if (outbox !== undefined) return await outbox.publish(topic, body, options);
      // Sends the draft's text instead of `body`: the application can change `body` meanwhile, and a `Blob` would be
      // read again and overtaken.
      const { topic: _topic, body: text, ...sent } = draft;
      await this.#order.run(name, () => this.#client.publish(topic, text, sent));
      this.#apply({ state: 'sent', message });
    } catch (error) {
      this.#apply({ state: 'refused', message });
      throw error;
    } finally {
      this.#storing.delete(idempotencyKey);
    }
  }

  /** Resolves when the writes of a key that have begun are stored or refused. Rejects after `retryForMs`. */
  async settled(topic: string, key: string): Promise<void> {
    await this.#reading.get(`${topic} ${key}`);
    const earlier = this.waitingIn(topic).filter((write) => write.key === key);
    const lastMs = Date.now() + retryForMs;
    while (earlier.some(({ idempotencyKey }) => this.#waiting.has(idempotencyKey))) {
      if (Date.now() > lastMs) throw new Error('An earlier write of this key still waits, and would replace this one.');
      await pause(pollMs);
    }
  }

  /** Returns the result of `work`, but not before the results of earlier calls with the same name. */
  #inTurn<Result>(name: string, work: Promise<Result>): Promise<Result> {
    const turn = Promise.allSettled([work, this.#reading.get(name)]);
    const result = turn.then(() => work);
    // Ends after the caller has continued, so that no new write can come between.
    const ended: Promise<void> = result
      .catch(() => undefined)
      .then(() => {
        if (this.#reading.get(name) === ended) this.#reading.delete(name);
      });
    this.#reading.set(name, ended);
    return result;
  }

  #takeFromOutbox({ state, message, error }: OutboxChange): void {
    if (this.#isHidden || !isOfHooks(message)) return;
    if (state === 'refused') this.#refused = [...this.#refused, { ...message, error }].slice(-maxRefused);
    this.#apply({ state, message });
  }

  #apply(change: WriteChange): void {
    const { state, message } = change;
    const { idempotencyKey } = message;
    this.#changedMeanwhile?.add(idempotencyKey);
    if (state !== 'waiting') this.#waiting.delete(idempotencyKey);
    else if (this.#isHidden || this.#waiting.has(idempotencyKey)) return;
    else this.#waiting.set(idempotencyKey, message);
    this.#report(change);
    this.#recheckLater();
  }

  #report(change: WriteChange): void {
    for (const listener of this.#listeners) listener(change);
  }

  /** Finds the writes that an earlier page or another tab has stored or sent. */
  async #readOutbox(): Promise<void> {
    if (this.#outbox === undefined || this.#changedMeanwhile !== undefined) return;
    const changed = new Set(this.#storing);
    this.#changedMeanwhile = changed;
    // Without a storage or a user, nothing is known. Writes then fail with the reason.
    const stored = await this.#outbox.waiting().catch(() => undefined);
    this.#changedMeanwhile = undefined;
    const keys = new Set(stored?.map(({ idempotencyKey }) => idempotencyKey));
    for (const [key, message] of this.#waiting) {
      if (stored !== undefined && !keys.has(key) && !changed.has(key)) this.#apply({ state: 'sent', message });
    }
    const unsent = stored?.filter(({ idempotencyKey: key }) => this.#waiting.has(key) || !changed.has(key)) ?? [];
    this.#takeInOrder(unsent.filter(isOfHooks));
    this.#recheckLater();
  }

  /**
   * A write that was found in the outbox can be older than the known writes, so all writes are then reported in their
   * order.
   */
  #takeInOrder(stored: readonly UnsentMessage[]): void {
    const known = new Map(this.#waiting);
    if (stored.every(({ idempotencyKey }) => known.has(idempotencyKey))) return;
    this.#waiting.clear();
    for (const write of [...stored, ...known.values()]) {
      this.#apply({ state: 'waiting', message: known.get(write.idempotencyKey) ?? write });
    }
  }

  #recheckLater(): void {
    if (!this.#isStarted || this.#outbox === undefined || this.#waiting.size === 0) return;
    this.#recheck ??= setTimeout(() => {
      this.#recheck = undefined;
      void this.#readOutbox();
    }, recheckMs);
  }
}

/** The application can put other messages into the same outbox. */
function isOfHooks({ headers, idempotencyKey }: UnsentMessage): boolean {
  return headers[writeHeader] === idempotencyKey;
}
