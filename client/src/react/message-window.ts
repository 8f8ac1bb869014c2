import type { Grapevine, GrapevineError, Page, PageOptions, SubscribeOptions, UnsentMessage } from '../connect.ts';
import { keepTrying } from '../reading/keep-trying.ts';
import { pause, pauseMs } from '../transport/retry.ts';
import { endedBy } from '../transport/when-aborted.ts';
import { History } from './history.ts';
import { isEdit, type ListedMessage, listOf, type WaitingMessage, writeHeader } from './message-list.ts';
import { revived } from './revived.ts';
import { ShownWrites } from './shown-writes.ts';
import type { Model, ModelHost } from './store.ts';
import type { Stores } from './stores.ts';

/** The largest page of the server. */
const maxPageSize = 100;
/**
 * The most requests for filling a list once. If more than 5,000 edits follow the messages, the user has to ask for
 * older messages.
 */
const maxPages = 55;
/**
 * A list keeps at most this many live messages. If more arrive within `backlogMs`, the subscription is replaying
 * messages that nobody will see, so the list reads the newest page instead.
 */
const maxBacklog = 1_000;
const backlogMs = 10_000;

export interface WindowValue<Body> {
  /** In the order in which they were written. A message stays the same object until it changes. */
  readonly messages: readonly ListedMessage<Body>[];
  /** Writes that the outbox has found refused, and new messages that are not stored yet. */
  readonly waiting: readonly WaitingMessage<Body>[];
  readonly hasOlder: boolean;
  /** Reads the page before the oldest message. Does nothing while a page is being read. */
  readonly loadOlder: () => void;
  /** The consistency token after the newest message. Save it for `useUnread`. */
  readonly position: string | undefined;
}

export interface WindowSelection {
  readonly topic: string;
  readonly pageSize: number;
}

/** Keeps the newest part of a topic up to date, and lists it together with the waiting writes. */
export class MessageWindow<Body> implements Model<WindowValue<Body>> {
  readonly #client: Grapevine;
  readonly #selection: WindowSelection;
  readonly #host: ModelHost;
  readonly #writes: ShownWrites<Body>;
  #history = new History<Body>();
  #messages: readonly ListedMessage<Body>[] = [];
  /** Undefined until the first page has been read. */
  #position: string | undefined;
  /** Whether the history is initial data, from which the first call of `follow` continues. */
  #isInitial = false;
  /** Requests older pages until `count` messages are listed. Does nothing while pages are being read. */
  #want = (_count: number): void => undefined;
  readonly #loadOlder = (): void => this.#want(this.#messages.length + this.#selection.pageSize);

  constructor(
    { client, writes }: Stores,
    selection: WindowSelection,
    host: ModelHost,
    initial: Page<Body> | undefined,
  ) {
    this.#client = client;
    this.#selection = selection;
    this.#host = host;
    const hasArrived = ({ idempotencyKey }: UnsentMessage<Body>): boolean =>
      this.#history.versions.some(({ headers }) => headers[writeHeader] === idempotencyKey);
    this.#writes = new ShownWrites({ writes, topic: selection.topic, hasArrived }, host);
    if (initial === undefined) return;
    this.#isInitial = true;
    this.#use(historyOf(initial), initial.consistencyToken);
  }

  /**
   * Starts again with the newest page if changes have expired before they arrived, or if the history has become
   * incomplete.
   */
  async follow(signal: AbortSignal): Promise<void> {
    for (let attempt = 0; ; attempt++) {
      const run = endedBy(signal);
      try {
        if ((await this.#followFromNewest(run.signal)) === 'ended') return;
        attempt = 0;
      } catch (error) {
        if ((error as Partial<GrapevineError> | undefined)?.code !== 'HISTORY_EXPIRED') throw error;
      } finally {
        run.abort();
      }
      await pause(pauseMs(attempt, undefined), signal);
    }
  }

  value(): WindowValue<Body> {
    const { versions, fromMs, older } = this.#history;
    const { unsent, refused } = this.#writes;
    this.#messages = listOf({ versions, fromMs, unsent }, this.#messages);
    return {
      messages: this.#messages,
      waiting: [...refused, ...unsent.filter((write) => !isEdit(write) && !write.endsKey)],
      hasOlder: older !== undefined,
      loadOlder: this.#loadOlder,
      position: this.#position,
    };
  }

  async #followFromNewest(signal: AbortSignal): Promise<'ended' | 'incomplete'> {
    const wasInitial = this.#isInitial;
    this.#isInitial = false;
    if (!wasInitial) await this.#readNewest(signal);
    const options = { since: this.#position, signal, failIfExpired: true };
    const never = (work: Promise<void>) => work.then(() => new Promise<never>(() => undefined));
    const readsOlder = this.#readOlderPages(signal);
    if (wasInitial) this.#want(this.#selection.pageSize);
    return Promise.race([
      this.#followErasures(options),
      this.#followMessages(options),
      ...[this.#followExpirations(options), readsOlder].map(never),
    ]);
  }

  /** Reads a new history from the newest page on, until it lists as many messages as the old history. */
  async #readNewest(signal: AbortSignal): Promise<void> {
    const { pageSize } = this.#selection;
    const page = await this.#read({ last: pageSize }, signal);
    const history = new History<Body>();
    history.prepend(page);
    await this.#fill(history, Math.max(pageSize, this.#messages.length), signal);
    if (!signal.aborted) this.#use(history, page.consistencyToken);
  }

  #use(history: History<Body>, position: string): void {
    this.#history = history;
    this.#position = position;
    for (const version of history.versions) this.#writes.recordArrival(version);
    this.#host.changed();
  }

  /** Returns `incomplete` if the list is far behind. */
  async #followMessages(options: SubscribeOptions): Promise<'ended' | 'incomplete'> {
    let recent = { sinceMs: 0, count: 0 };
    for await (const message of this.#client.subscribe<Body>(this.#selection.topic, options)) {
      if (Date.now() - recent.sinceMs > backlogMs) recent = { sinceMs: Date.now(), count: 0 };
      if (++recent.count > maxBacklog) return 'incomplete';
      this.#position = message.consistencyToken;
      this.#history.add(message);
      this.#writes.recordArrival(message);
      if (message.endsKey) this.#refill();
      else this.#host.changed();
    }
    return 'ended';
  }

  /** Returns `incomplete` as soon as the history has to be read again. */
  async #followErasures(options: SubscribeOptions): Promise<'ended' | 'incomplete'> {
    for await (const { id } of this.#client.erasures(this.#selection.topic, options)) {
      const isComplete = this.#history.erase(id);
      this.#refill();
      if (!isComplete) return 'incomplete';
    }
    return 'ended';
  }

  async #followExpirations(options: SubscribeOptions): Promise<void> {
    for await (const ids of this.#client.expirations(this.#selection.topic, () => this.#history.versions, options)) {
      this.#history.expire(ids);
      this.#refill();
    }
  }

  /** Older messages replace the messages that are gone, so that a chat room does not look empty. */
  #refill(): void {
    this.#want(this.#selection.pageSize);
    this.#host.changed();
  }

  /** Ends only with an error. */
  async #readOlderPages(signal: AbortSignal): Promise<void> {
    for (;;) {
      const count = await new Promise<number>((resolve) => {
        this.#want = resolve;
      });
      await this.#fill(this.#history, count, signal);
    }
  }

  /**
   * Reads older pages until `count` messages are listed. A page can consist mostly of edits, so the first request asks
   * for the missing number, the second for twice the number that is then missing, and so on.
   */
  async #fill(history: History<Body>, count: number, signal: AbortSignal): Promise<void> {
    for (let pages = 0; pages < maxPages && history.older !== undefined && !signal.aborted; pages++) {
      const { older } = history;
      const missing = count - history.listed.length;
      if (missing <= 0) return;
      const page = await this.#read({ ...older, last: Math.min(maxPageSize, missing * 2 ** pages) }, signal);
      // If the history has dropped messages meanwhile, this page would leave a gap.
      if (older === history.older) history.prepend(page);
      if (history === this.#history) this.#host.changed();
    }
  }

  #read(selection: PageOptions, signal: AbortSignal): Promise<Page<Body>> {
    return keepTrying(() => this.#client.messages<Body>(this.#selection.topic, { ...selection, signal }), signal);
  }
}

/** What a hook shows of initial data before it has a store. */
export function initialWindow<Body>(page: Page<Body>): WindowValue<Body> {
  const { listed, older } = historyOf(page);
  const position = page.consistencyToken;
  return { messages: listed, waiting: [], hasOlder: older !== undefined, loadOlder: () => undefined, position };
}

function historyOf<Body>(initial: Page<Body>): History<Body> {
  const history = new History<Body>();
  history.prepend({ ...initial, messages: initial.messages.map(revived) });
  return history;
}
