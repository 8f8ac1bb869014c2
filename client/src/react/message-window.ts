import type {
  Grapevine,
  GrapevineError,
  Message,
  Outbox,
  OutboxChange,
  Page,
  PageOptions,
  SubscribeOptions,
  UnsentMessage,
} from '../connect.ts';
import { pause, pauseMs } from '../transport/retry.ts';
import { endedBy, whenAborted } from '../transport/when-aborted.ts';
import { History } from './history.ts';
import { keepTrying } from './keep-trying.ts';
import { isEdit, type ListedMessage, listOf, type WaitingMessage, writeHeader } from './message-list.ts';

/** Longest time in milliseconds for which a sent message still counts as waiting, so that it does not vanish until the subscription delivers it. */
const arrivalMs = 10_000;

export interface WindowView<Body> {
  /** In the order in which they were written. A message stays the same object until it changes. */
  readonly messages: readonly ListedMessage<Body>[];
  /** Writes that were refused, and new messages that are not stored yet. */
  readonly waiting: readonly WaitingMessage<Body>[];
  /** True until the first page has been read, or has failed. */
  readonly isLoading: boolean;
  readonly hasOlder: boolean;
  /** Reads the page before the oldest message. Does nothing while one is being read. */
  readonly loadOlder: () => void;
  /** The consistency token after the newest message. Save it for `useUnread`. */
  readonly position: string | undefined;
  /** Why `messages` is no longer live. */
  readonly error: Error | undefined;
}

export interface WindowSource {
  readonly client: Grapevine;
  readonly outbox: Outbox | undefined;
  readonly topic: string;
  readonly pageSize: number;
}

/** Keeps the history of a topic and its messages in the outbox up to date, and shows them together. It lasts until `signal` is aborted. */
export class MessageWindow<Body> {
  readonly #source: WindowSource;
  readonly #show: (view: WindowView<Body>) => void;
  readonly #signal: AbortSignal;
  /** Ends the reading of the topic. */
  readonly #reading = new AbortController();
  #history = new History<Body>();
  /** By idempotency key. */
  readonly #unsent = new Map<string, UnsentMessage<Body>>();
  #messages: readonly ListedMessage<Body>[] = [];
  /** Undefined until the first page has been read. */
  #position: string | undefined;
  #error: Error | undefined;
  #willShow = false;
  #wantOlder = (): void => undefined;
  readonly #loadOlder = (): void => this.#wantOlder();

  constructor(source: WindowSource, show: (view: WindowView<Body>) => void, signal: AbortSignal) {
    this.#source = source;
    this.#show = show;
    this.#signal = signal;
  }

  /** Stops reading at the first error that a retry cannot solve. The outbox still takes messages then, so it is still shown. */
  async follow(): Promise<void> {
    whenAborted(this.#signal, () => this.#reading.abort());
    try {
      await Promise.all([this.#followOutbox(), this.#followTopic()]);
    } catch (error) {
      this.#reading.abort();
      this.#error = error as Error;
      this.#showSoon();
    }
  }

  /** Starts again with the newest page if edits or erasures have expired before they arrived. */
  async #followTopic(): Promise<void> {
    for (let attempt = 0; ; attempt++) {
      const run = endedBy(this.#reading.signal);
      try {
        return await this.#followFromNewest(run.signal);
      } catch (error) {
        run.abort();
        if ((error as Partial<GrapevineError> | undefined)?.code !== 'HISTORY_EXPIRED') throw error;
        await pause(pauseMs(attempt, error), this.#reading.signal);
      }
    }
  }

  async #followFromNewest(signal: AbortSignal): Promise<void> {
    const page = await this.#read({}, signal);
    this.#history = new History();
    const since = page.consistencyToken;
    this.#position = since;
    this.#prepend(page);
    const options = { since, signal, failIfExpired: true };
    await Promise.all([this.#followMessages(options), this.#followErasures(options), this.#readOlderPages(signal)]);
  }

  async #followMessages(options: SubscribeOptions): Promise<void> {
    const { client, topic } = this.#source;
    for await (const message of client.subscribe<Body>(topic, options)) {
      this.#position = message.consistencyToken;
      this.#history.add(message);
      this.#noteArrival(message);
      this.#showSoon();
    }
  }

  async #followErasures(options: SubscribeOptions): Promise<void> {
    const { client, topic } = this.#source;
    for await (const { id } of client.erasures(topic, options)) {
      this.#history.erase(id);
      this.#showSoon();
    }
  }

  async #readOlderPages(signal: AbortSignal): Promise<void> {
    for (;;) {
      await new Promise<void>((resolve) => {
        this.#wantOlder = resolve;
      });
      await this.#readOlderPage(signal);
    }
  }

  async #readOlderPage(signal: AbortSignal): Promise<void> {
    const { older } = this.#history;
    if (older === undefined) return;
    const page = await this.#read(older, signal);
    // If the history has dropped messages meanwhile, this page would leave a gap.
    if (older === this.#history.older) this.#prepend(page);
    else await this.#readOlderPage(signal);
  }

  #read(place: PageOptions, signal: AbortSignal): Promise<Page<Body>> {
    const { client, topic, pageSize } = this.#source;
    return keepTrying(() => client.messages<Body>(topic, { ...place, last: pageSize, signal }), signal);
  }

  #prepend(page: Page<Body>): void {
    this.#history.prepend(page);
    for (const message of page.messages) this.#noteArrival(message);
    this.#showSoon();
  }

  async #followOutbox(): Promise<void> {
    const { outbox } = this.#source;
    if (outbox === undefined) return;
    const stop = outbox.watch((change) => this.#applyChange(change));
    this.#signal.addEventListener('abort', stop);
    for (const message of await outbox.waiting()) this.#applyChange({ state: 'waiting', message, error: undefined });
  }

  #applyChange({ state, message }: OutboxChange): void {
    const { topic, headers, idempotencyKey } = message;
    if (topic !== this.#source.topic || headers[writeHeader] !== idempotencyKey) return;
    const remove = (): void => {
      if (this.#unsent.delete(idempotencyKey)) this.#showSoon();
    };
    if (state === 'refused') remove();
    else if (state === 'sent') pause(arrivalMs, this.#signal).then(remove, remove);
    else if (!this.#history.versions.some((version) => version.headers[writeHeader] === idempotencyKey)) {
      this.#unsent.set(idempotencyKey, message as UnsentMessage<Body>);
      this.#showSoon();
    }
  }

  #noteArrival({ headers }: Message<Body>): void {
    this.#unsent.delete(headers[writeHeader] ?? '');
  }

  /** Messages come in bursts, for example after an outage. Each burst is listed once. */
  #showSoon(): void {
    if (this.#willShow) return;
    this.#willShow = true;
    setTimeout(() => {
      this.#willShow = false;
      this.#show(this.#view());
    });
  }

  #view(): WindowView<Body> {
    const { versions, fromMs, older } = this.#history;
    const unsent = [...this.#unsent.values()];
    this.#messages = listOf({ versions, fromMs, unsent }, this.#messages);
    return {
      messages: this.#messages,
      waiting: unsent.filter((write) => !isEdit(write)),
      isLoading: this.#position === undefined && this.#error === undefined,
      hasOlder: older !== undefined,
      loadOlder: this.#loadOlder,
      position: this.#position,
      error: this.#error,
    };
  }
}
