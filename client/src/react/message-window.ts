import type { Grapevine, Message, Outbox, OutboxChange, Page } from '../connect.ts';
import { keepTrying } from './keep-trying.ts';
import { listOf, type MessageList, type WaitingMessage, writeHeader } from './message-list.ts';

/** Longest time in milliseconds for which a sent message still counts as waiting, so that it does not vanish until the subscription delivers it. */
const arrivalMs = 10_000;

export interface WindowView<Body> extends MessageList<Body> {
  /** True until the first page has been read. */
  readonly isLoading: boolean;
  readonly hasOlder: boolean;
  /** Reads the page before the oldest message. Does nothing while one is being read. */
  readonly loadOlder: () => void;
  /** The consistency token after the newest message. Save it to count the unread ones. */
  readonly position: string | undefined;
}

export interface WindowSource {
  readonly client: Grapevine;
  readonly outbox: Outbox | undefined;
  readonly topic: string;
  readonly pageSize: number;
}

/** The newest messages of a topic, which grow by live messages at one end and by older pages at the other. It lasts until `signal` is aborted. */
export class MessageWindow<Body> {
  readonly #source: WindowSource;
  readonly #show: (view: WindowView<Body>) => void;
  readonly #signal: AbortSignal;
  #versions: Message<Body>[] = [];
  /** Ids of erased messages. An erasure can overtake its message, or a page that has it. */
  readonly #erased = new Set<string>();
  /** By idempotency key. */
  readonly #unsent = new Map<string, WaitingMessage<Body>>();
  /** Idempotency keys of writes that have arrived. They can still be in the outbox. */
  readonly #arrived = new Set<string>();
  #oldest: Page<Body> | undefined;
  #position: string | undefined;
  #wantOlder = (): void => undefined;
  readonly #loadOlder = (): void => this.#wantOlder();

  constructor(source: WindowSource, show: (view: WindowView<Body>) => void, signal: AbortSignal) {
    this.#source = source;
    this.#show = show;
    this.#signal = signal;
  }

  /** Rejects with the first error that a retry cannot solve. */
  async follow(): Promise<void> {
    await Promise.all([this.#followOutbox(), this.#followTopic()]);
  }

  async #followTopic(): Promise<void> {
    const page = await this.#read({});
    const since = page.consistencyToken;
    this.#position = since;
    this.#prepend(page);
    await Promise.all([this.#followMessages(since), this.#followErasures(since), this.#readOlderPages(page)]);
  }

  async #followMessages(since: string): Promise<void> {
    const { client, topic } = this.#source;
    for await (const message of client.subscribe<Body>(topic, { since, signal: this.#signal })) {
      this.#position = message.consistencyToken;
      this.#versions.push(message);
      this.#noteArrival(message);
      this.#render();
    }
  }

  async #followErasures(since: string): Promise<void> {
    const { client, topic } = this.#source;
    for await (const { id } of client.erasures(topic, { since, signal: this.#signal })) {
      this.#erased.add(id);
      this.#render();
    }
  }

  async #readOlderPages(page: Page<Body>): Promise<void> {
    while (page.hasPreviousPage && page.startCursor !== undefined) {
      await new Promise<void>((resolve) => {
        this.#wantOlder = resolve;
      });
      page = await this.#read({ before: page.startCursor });
      this.#prepend(page);
    }
  }

  #read(place: { readonly before?: string }): Promise<Page<Body>> {
    const { client, topic, pageSize } = this.#source;
    const signal = this.#signal;
    return keepTrying(() => client.messages<Body>(topic, { ...place, last: pageSize, signal }), signal);
  }

  #prepend(page: Page<Body>): void {
    this.#oldest = page;
    this.#versions = [...page.messages, ...this.#versions];
    for (const message of page.messages) this.#noteArrival(message);
    this.#render();
  }

  async #followOutbox(): Promise<void> {
    const { outbox } = this.#source;
    if (outbox === undefined) return;
    const stop = outbox.watch((change) => this.#applyChange(change));
    this.#signal.addEventListener('abort', stop);
    for (const message of await outbox.waiting()) {
      if (!this.#unsent.has(message.idempotencyKey)) this.#applyChange({ state: 'waiting', message, error: undefined });
    }
  }

  #applyChange({ state, message, error }: OutboxChange): void {
    const { topic, headers, idempotencyKey } = message;
    if (topic !== this.#source.topic || headers[writeHeader] !== idempotencyKey) return;
    if (this.#arrived.has(idempotencyKey)) return;
    this.#unsent.set(idempotencyKey, { ...(message as WaitingMessage<Body>), error });
    if (state === 'sent') setTimeout(() => this.#unsent.delete(idempotencyKey) && this.#render(), arrivalMs);
    this.#render();
  }

  #noteArrival({ headers }: Message<Body>): void {
    const idempotencyKey = headers[writeHeader];
    if (idempotencyKey === undefined) return;
    this.#arrived.add(idempotencyKey);
    this.#unsent.delete(idempotencyKey);
  }

  #render(): void {
    this.#versions = this.#versions.filter(({ id }) => !this.#erased.has(id));
    const hasOlder = this.#oldest?.hasPreviousPage ?? false;
    const fromMs = hasOlder ? (this.#oldest?.messages[0]?.createdAt.getTime() ?? 0) : Number.NEGATIVE_INFINITY;
    this.#show({
      ...listOf(this.#versions, [...this.#unsent.values()], fromMs),
      isLoading: this.#oldest === undefined,
      hasOlder,
      loadOlder: this.#loadOlder,
      position: this.#position,
    });
  }
}
