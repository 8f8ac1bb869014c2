import { GrapevineError, itemError } from '../client-error.ts';
import type { BodyFor } from '../declared-types.ts';
import { type Draft, type PublishOptions, readDraft, type UnsentMessage, unsentFrom } from '../message.ts';
import type { Api } from '../transport/api.ts';
import { untilClosed } from '../transport/cut-offs.ts';
import { defaultTimeoutMs, isTooLarge } from '../transport/json-request.ts';
import { isBriefAttempt, pause, pauseMs } from '../transport/retry.ts';
import { endsWithin } from '../transport/time-limit.ts';
import { whenAwake } from '../transport/waking.ts';
import { FullTopics } from './full-topics.ts';
import { defaultStorage, type OutboxStorage } from './outbox-storage.ts';
import { charactersPerRequest, itemsPerRequest, publishDrafts } from './publishing.ts';

/**
 * A message that can never be sent, and why. If the storage cannot read it any more, the code is `DATA_DAMAGED`, and
 * `topic` and `body` are empty.
 */
export interface RefusedMessage {
  readonly topic: string;
  readonly body: string;
  readonly idempotencyKey: string;
  readonly error: GrapevineError;
}

/** A message has entered the outbox, or left it. */
export interface OutboxChange {
  readonly state: 'waiting' | 'sent' | 'refused';
  readonly message: UnsentMessage;
  /** Why it was refused. */
  readonly error: GrapevineError | undefined;
}

export interface OutboxOptions {
  /** Where messages wait. Browsers use IndexedDB by default; React Native's `AsyncStorage` works without an adapter. */
  readonly storage?: OutboxStorage;
  /**
   * Tells outboxes with the same storage apart: with API keys, choose one per account. `grapevine-outbox` when absent.
   */
  readonly name?: string;
  /**
   * Receives messages that can never be sent, for example because they are too large. They are logged when it is
   * absent.
   */
  readonly onRefused?: (message: RefusedMessage) => void | Promise<void>;
}

/** Digits of the number that keeps stored messages in order: enough for microseconds. */
const sequenceDigits = 16;
/** The sequence number follows the prefix of a key, and comes before the mark of the author, if there is one. */
const sequencePattern = /^\d{16}[@/]/;

/**
 * How long the outbox waits for the first token to learn who its user is, in milliseconds. Writing must work offline.
 */
const firstTokenMs = 1_000;

/** No cluster accepts a body of more characters, and Android's storage could write a larger item but not read it. */
const maxBodyLength = 2 ** 20;
/**
 * Attempts to read an item, with growing pauses, before the item is treated as lost. A storage can fail for a moment.
 */
const maxReads = 8;

/**
 * The size of requests after a failure, which a poor network may have caused. On such a network, this much takes a few
 * seconds.
 */
const charactersAfterFailure = 16 * 1024;
/**
 * The slowest upload speed that a gateway accepts. A request's timeout grows with its size at this speed, because a
 * large message cannot be divided into smaller requests.
 */
const slowestCharactersPerMs = 1;

interface Stored {
  readonly key: string;
  readonly draft: Draft;
}

/**
 * Messages that were written offline. They are stored first, survive a restart, and are sent in order as soon as the
 * cluster can be reached; only if a topic's queue is full can messages of other topics overtake. Each message has an
 * idempotency key, so that sending it again stores nothing twice. Tabs can share an outbox. Users are kept apart: a
 * client neither lists nor sends what another user wrote.
 */
export class Outbox {
  readonly #api: Api;
  readonly #storage: OutboxStorage;
  readonly #name: string;
  readonly #onRefused: (message: RefusedMessage) => void | Promise<void>;
  readonly #listeners = new Set<(change: OutboxChange) => void>();
  readonly #closed = new AbortController();
  readonly #full = new FullTopics();
  /**
   * The topics of the messages that were passed over because they wait for free space after `QUEUE_FULL`, by their keys
   * in the storage. This saves reading those messages for every request.
   */
  readonly #passed = new Map<string, string>();
  /** Ends the wait for free space after `QUEUE_FULL`. */
  #waiting: AbortController | undefined;
  #lastSequence = 0;
  /** The size limit of a request. After a failure, the limit stays low until the outbox is empty. */
  #maxCharacters = charactersPerRequest;
  /** The item that could not be read last, and how often in a row. */
  #failedKey: string | undefined;
  #failedReads = 0;
  /** Resolves when all calls of `publish` so far have ended. */
  #storing: Promise<void> | undefined;
  #sending: Promise<void> | undefined;
  /** The latest wait for the first token. */
  #learning: Promise<unknown> | undefined;
  /** Whether something may have been stored since `#sending` looked for messages. */
  #mustLookAgain = false;

  constructor(api: Api, { storage, name = 'grapevine-outbox', onRefused = logRefused }: OutboxOptions) {
    this.#api = api;
    this.#storage = storage ?? defaultStorage();
    this.#name = name;
    this.#onRefused = onRefused;
    // When the user returns to this tab, sends the messages that other tabs have left behind.
    whenAwake(() => void this.#send(), this.#closed.signal);
    void this.#send();
  }

  /**
   * Resolves once the message is stored on this device. It is sent in the background.
   *
   * @example
   * await outbox.publish('rooms/lobby', 'Written in a tunnel');
   */
  async publish<Name extends string>(topic: Name, body: BodyFor<Name>, options: PublishOptions = {}): Promise<void> {
    // Reading a `Blob` or writing to the storage takes time, in which a later message must not be sent.
    const earlier = this.#storing;
    const storing = Promise.all([readDraft(topic, body, options, this.#api.sealing), earlier]).then(([draft]) =>
      this.#store(draft),
    );
    this.#storing = storing.catch(() => earlier);
    await storing;
  }

  /**
   * The messages that wait to be sent, oldest first, including the messages of other tabs. A message that the storage
   * cannot read has an empty `topic` and `body`.
   *
   * @example
   * for (const { topic, body } of await outbox.waiting()) show({ topic, body });
   */
  async waiting(): Promise<readonly UnsentMessage[]> {
    const read = async (key: string): Promise<UnsentMessage | []> => {
      try {
        const text = await this.#storage.getItem(key);
        return text === null ? [] : unsentFrom(await this.#plain(JSON.parse(text)));
      } catch {
        return unsentFrom(unreadable(key));
      }
    };
    return (await Promise.all((await this.#keys()).map(read))).flat();
  }

  /**
   * Calls `listener` for each message that this tab stores, sends or finds refused. Returns a function that removes the
   * listener.
   *
   * @example
   * const stop = outbox.watch(({ state, message }) => show(`${message.topic}: ${state}`));
   */
  watch(listener: (change: OutboxChange) => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /**
   * How many messages wait to be sent, including the messages of other tabs.
   *
   * @example
   * show(`${await outbox.size()} messages are not sent yet.`);
   */
  async size(): Promise<number> {
    return (await this.#keys()).length;
  }

  /**
   * Resolves when everything has been sent, or the outbox is closed.
   *
   * @example
   * await outbox.flushed();
   * await grapevine.session.signOut();
   */
  async flushed(): Promise<void> {
    await this.#storing;
    const ended = untilClosed(this.#closed.signal);
    try {
      while (!ended.signal.aborted && (await this.size()) > 0) await this.#send();
    } finally {
      ended.abort();
    }
  }

  /**
   * Stops sending. What is stored is sent by the next outbox with the same storage.
   *
   * @example
   * outbox.close();
   */
  close(): void {
    this.#closed.abort();
    this.#waiting?.abort();
  }

  async #store(draft: Draft): Promise<void> {
    const prefix = await this.#prefix();
    if (prefix === undefined) throw new GrapevineError('SIGNED_OUT', 'No user has signed in.');
    // The clock may have been set back since an earlier page stored its messages.
    this.#lastSequence ||= Number.parseInt((await this.#keys()).at(-1)?.slice(prefix.length) ?? '0', 10);
    this.#lastSequence = Math.max(this.#lastSequence + 1, Date.now() * 1_000);
    const sequence = String(this.#lastSequence).padStart(sequenceDigits, '0');
    await this.#learnUser();
    const plain = await this.#plain(draft);
    // The key at the end tells apart what two tabs store in the same moment.
    const key = `${prefix}${sequence}${this.#author}/${draft.idempotencyKey}`;
    if (draft.body.length > maxBodyLength) {
      // `onRefused` may publish, which waits for this call. Nothing was stored, so a failed removal does no harm.
      const tooLarge = new GrapevineError('PAYLOAD_TOO_LARGE', 'The message is too large.');
      return void this.#remove(key, draft, tooLarge).catch(() => undefined);
    }
    await this.#storage.setItem(key, JSON.stringify(draft));
    this.#report('waiting', plain);
    void this.#send();
  }

  /** Resolves when nothing waits any more, or the outbox is closed. */
  #send(): Promise<void> {
    this.#mustLookAgain = true;
    this.#waiting?.abort();
    this.#sending ??= this.#sendAll();
    return this.#sending;
  }

  async #sendAll(): Promise<void> {
    const { signal } = this.#closed;
    const { connection } = this.#api;
    for (let attempt = 0; this.#mustLookAgain && !signal.aborted;) {
      try {
        this.#mustLookAgain = false;
        for (let mayHaveMore = true; mayHaveMore; attempt = 0) {
          mayHaveMore = await inOneTab(this.#name, () => this.#sendNext(isBriefAttempt(attempt)));
          if (attempt > 0 && !signal.aborted) connection.works(this);
        }
        if (!this.#mustLookAgain && !signal.aborted) await this.#awaitFreeSpace();
      } catch (error) {
        this.#mustLookAgain = true;
        this.#maxCharacters = charactersAfterFailure;
        // Messages also wait if the token is refused, because a later token can send them. A session reports its own
        // end.
        if (error instanceof GrapevineError && error.code !== 'SIGNED_OUT') connection.fails(this, error);
        else connection.remove(this);
        await this.#api.pause(pauseMs(attempt++, error), signal).catch(() => undefined);
      }
    }
    connection.remove(this);
    this.#maxCharacters = charactersPerRequest;
    this.#sending = undefined;
  }

  /**
   * If messages wait for free space after `QUEUE_FULL`, resolves when they can be sent again, or when new messages have
   * been stored.
   */
  async #awaitFreeSpace(): Promise<void> {
    const { waitMs } = this.#full;
    if (waitMs === undefined) return this.#passed.clear();
    this.#waiting = new AbortController();
    await pause(waitMs, this.#waiting.signal).catch(() => undefined);
    this.#mustLookAgain = true;
  }

  /** Sends the oldest messages in one request. Returns whether there were any. */
  async #sendNext(isBrief: boolean, maxItems = itemsPerRequest): Promise<boolean> {
    const { signal } = this.#closed;
    const stored = await this.#next(maxItems);
    if (stored.length === 0 || signal.aborted) return false;
    const items = stored.map(({ draft }) => draft);
    const timeoutMs = defaultTimeoutMs + JSON.stringify(items).length / slowestCharactersPerMs;
    const results = await publishDrafts(this.#api, items, {}, { signal, retryForMs: 0, isBrief, timeoutMs }).catch(
      (error: unknown) => {
        if (!isTooLarge(error)) throw error;
        // A message that does not fit into a request even alone must not hold up the other messages for ever.
        return items.length === 1 && [{ id: undefined, error }];
      },
    );
    // An operator or a proxy on the way may have set a lower limit than the default.
    if (!results) return this.#sendNext(isBrief, Math.ceil(items.length / 2));
    let failure: GrapevineError | undefined;
    for (const [i, { key, draft }] of stored.entries()) {
      const { id, error } = results[i] ?? {};
      const reason = itemError(error);
      if (id !== undefined || error?.retryable === false) await this.#remove(key, draft, error && reason);
      else if (reason.code === 'QUEUE_FULL') this.#full.add(draft.topic, reason);
      else failure = reason;
    }
    if (failure) throw failure;
    return true;
  }

  /** With encryption, the storage has only sealed drafts, and the application gets them as it wrote them. */
  #plain(draft: Draft): Draft | Promise<Draft> {
    return this.#api.sealing?.unseal(draft) ?? draft;
  }

  /** Listeners run in separate microtasks, so that their errors do not stop the outbox. */
  #report(state: OutboxChange['state'], draft: Draft, error?: GrapevineError): void {
    for (const listener of this.#listeners)
      queueMicrotask(() => listener({ state, message: unsentFrom(draft), error }));
  }

  /** Removes a message that was sent, or refused with `error`. */
  async #remove(key: string, draft: Draft, error: GrapevineError | undefined): Promise<void> {
    const plain = await this.#plain(draft);
    const { topic, body, idempotencyKey } = plain;
    try {
      if (error) await this.#onRefused({ topic, body, idempotencyKey, error });
    } catch (thrown) {
      // An error of the application's function is rethrown as an uncaught error, and does not stop the outbox.
      setTimeout(() => {
        throw thrown;
      });
    }
    await this.#storage.removeItem(key);
    this.#report(error ? 'refused' : 'sent', plain, error);
  }

  /** The oldest messages that are not waiting for free space after `QUEUE_FULL`, as many as one request takes. */
  async #next(maxItems: number): Promise<readonly Stored[]> {
    const next: Stored[] = [];
    let characters = 0;
    this.#full.review();
    for (const key of await this.#keys(() => this.#api.token(this.#closed.signal))) {
      const topic = this.#passed.get(key);
      if (topic !== undefined && this.#full.has(topic)) continue;
      this.#passed.delete(key);
      try {
        const text = await this.#storage.getItem(key);
        if (text === null) continue;
        const draft: Draft = JSON.parse(text);
        if (this.#full.has(draft.topic)) {
          this.#passed.set(key, draft.topic);
          continue;
        }
        characters += text.length;
        if (next.length > 0 && characters > this.#maxCharacters) break;
        if (next.push({ key, draft }) === maxItems) break;
      } catch (error) {
        if (key !== this.#failedKey) this.#failedReads = 0;
        this.#failedKey = key;
        if (++this.#failedReads < maxReads) throw error;
        await this.#remove(key, unreadable(key), new GrapevineError('DATA_DAMAGED', `${error}`));
      }
    }
    this.#failedReads = 0;
    return next;
  }

  /**
   * The keys of the user's messages, and of messages without an author, oldest first. While the user is unknown, as on
   * a page that was loaded offline, all keys are returned. So the sender passes a `learnUser` that throws in that case.
   */
  async #keys(learnUser: () => Promise<unknown> = () => this.#learnUser()): Promise<readonly string[]> {
    const prefix = await this.#prefix();
    if (prefix === undefined) return [];
    // The storage may also have the application's own keys, and the keys of outboxes with longer names.
    const keys = (await this.#storage.getAllKeys())
      .filter((key) => key.startsWith(prefix) && sequencePattern.test(key.slice(prefix.length)))
      .sort();
    const authorIn = (key: string): string => key.slice(prefix.length + sequenceDigits).split('/')[0] ?? '';
    if (keys.some(authorIn)) await learnUser();
    const author = this.#author;
    // Until a token arrives, the user may be known only in part. With the mark `@ada`, the keys marked `@ada@ISSUER`
    // match too.
    const isOpen = this.#api.credentials.ready === undefined;
    return keys.filter((key) => includes(authorIn(key), author) || (isOpen && includes(author, authorIn(key))));
  }

  /**
   * The mark in a storage key that names the token's user, as far as the user is known: `@SUBJECT@ISSUER`, `@SUBJECT`
   * or nothing. Releases before 0.5.0 left out the issuer. A session has no mark.
   */
  get #author(): string {
    const { subject, issuer } = this.#api.credentials;
    return markOf(subject) && markOf(subject) + markOf(issuer);
  }

  /**
   * Waits briefly for the first token, which says who the user is; if the subject is already known, waits only once.
   * Never fails.
   */
  async #learnUser(): Promise<void> {
    const { credentials, session } = this.#api;
    if (credentials.issuer || session) return;
    if (!(this.#author && this.#learning)) this.#learning = endsWithin(firstTokenMs, credentials.token());
    await this.#learning;
  }

  /** The beginning of the keys of this outbox; undefined until a user has signed in. */
  async #prefix(): Promise<string | undefined> {
    const { session } = this.#api;
    if (session === undefined) return `${this.#name}/`;
    const owner = await session.owner();
    return owner && `${this.#name}@${owner}/`;
  }
}

/**
 * Returns a placeholder for an item that cannot be read. Only the idempotency key can be recovered from the storage
 * key.
 */
function unreadable(key: string): Draft {
  return { topic: '', body: '', idempotencyKey: key.replace(/.*?\/\d{16}.*?\//, '') };
}

function markOf(claim: unknown): string {
  return claim ? `@${encodeURIComponent(claim as string)}` : '';
}

/** Whether `mark` equals `wider` or is more specific. For example, `@ada` includes `@ada@ISSUER`. */
function includes(wider: string, mark: string): boolean {
  return `${mark}@`.startsWith(`${wider}@`);
}

function logRefused({ topic, error }: RefusedMessage): void {
  console.error(`A message to ${topic} was refused: ${error.message}`);
}

/**
 * Runs `work` in one tab of a browser at a time: two tabs that send the same message at the same moment could store it
 * twice. Platforms without locks, and pages that were not loaded over HTTPS, run it immediately.
 */
function inOneTab<Result>(name: string, work: () => Promise<Result>): Promise<Result> {
  // Locks reserve the names that begin with a hyphen.
  return globalThis.navigator?.locks?.request(name.replace(/^-/, ''), work) ?? work();
}
