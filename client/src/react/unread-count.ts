import type { Erasure, Grapevine, Message } from '../connect.ts';
import { merged } from '../reading/merged.ts';
import { RecentIds } from '../reading/recent-ids.ts';
import { pause, pauseMs } from '../transport/retry.ts';
import { endedBy } from '../transport/when-aborted.ts';
import { isEdit, nameOf } from './message-list.ts';

/** A badge has space for two digits, and each counted message has to be downloaded. */
const maxCount = 99;

/**
 * How many deleted keys are remembered. A deletion can arrive before the message that it deletes, but hardly ever do so
 * many deletions arrive early.
 */
const maxEndedKeys = 10_000;

/** The consistency token that covers no message. */
const beginning = 'AQAA';

export interface UnreadOptions {
  /** A saved `position` of `useMessages`. Without it, all messages are unread. */
  readonly since?: string | undefined;
  /** The user, such as `user.id`, whose own messages do not count. */
  readonly reader?: string | undefined;
}

export interface UnreadCount {
  /** At most 99. */
  readonly count: number;
  /** False if there are more. */
  readonly exact: boolean;
}

/**
 * Counts the messages of a subscription, because a node's count includes edits, deleted keys and the reader's messages.
 */
export async function followUnread(
  client: Grapevine,
  topic: string,
  options: UnreadOptions,
  show: (count: UnreadCount) => void,
  signal: AbortSignal,
): Promise<void> {
  for (let isOutdated = true; isOutdated && !signal.aborted;) {
    const run = endedBy(signal);
    isOutdated = await new Counter(client, topic, options, show, run.signal).follow().finally(() => run.abort());
    if (isOutdated) await pause(pauseMs(0, undefined), signal);
  }
}

/**
 * Counts from the reader's position on. Stops if a message that kept another message from being counted is erased or
 * expires.
 */
class Counter {
  readonly #client: Grapevine;
  readonly #topic: string;
  readonly #reader: string | undefined;
  readonly #show: (count: UnreadCount) => void;
  readonly #signal: AbortSignal;
  /** By the name of each unread message, its newest version that counts. */
  readonly #unread = new Map<string, Pick<Message, 'id' | 'createdAt'>>();
  /** By message name, when the key was last deleted. */
  readonly #endedMs = new Map<string, number>();
  readonly #erased = new RecentIds();
  /** Messages that keep another message from being counted: the deletion of its key, or a later version. */
  readonly #hiding = new RecentIds();
  #position: string;
  #shown = -1;
  #resume = (): void => undefined;

  constructor(
    client: Grapevine,
    topic: string,
    { since, reader }: UnreadOptions,
    show: (count: UnreadCount) => void,
    signal: AbortSignal,
  ) {
    this.#client = client;
    this.#topic = topic;
    this.#position = since ?? beginning;
    this.#reader = reader;
    this.#show = show;
    this.#signal = signal;
  }

  /** Returns true if the count has to start again, and false when the client is closed. */
  async follow(): Promise<boolean> {
    const signal = this.#signal;
    const erasures = this.#client.erasures(this.#topic, { signal });
    await erasures.ready;
    this.#report();
    const expirations = this.#client.expirations(this.#topic, () => this.#unread.values(), { signal });
    const followGone = async (): Promise<boolean> => {
      for await (const gone of merged<Erasure | readonly string[]>([erasures, expirations])) {
        const ids = 'id' in gone ? [gone.id] : gone;
        if (ids.some((id) => this.#hiding.has(id))) return true;
        this.#remove(ids);
      }
      return false;
    };
    return Promise.race([this.#followMessages(), followGone()]);
  }

  /** Unsubscribes when the count reaches its limit, and subscribes again when the count is lower. */
  async #followMessages(): Promise<false> {
    while (await this.#countUpToLimit()) {
      await new Promise<void>((resolve) => {
        this.#resume = resolve;
        if (this.#unread.size <= maxCount) resolve();
      });
    }
    return false;
  }

  /** Returns false if the subscription has ended before the limit. */
  async #countUpToLimit(): Promise<boolean> {
    for await (const message of this.#client.subscribe(this.#topic, { since: this.#position, signal: this.#signal })) {
      this.#position = message.consistencyToken;
      if (!this.#erased.has(message.id)) this.#add(message);
      if (this.#unread.size > maxCount) return true;
    }
    return false;
  }

  /** Messages of different nodes arrive in any order, so their times decide, as in a list. */
  #add(message: Message): void {
    const { id, createdAt, endsKey, author } = message;
    const name = nameOf(message);
    if (+createdAt < (this.#endedMs.get(name) ?? 0)) return;
    const known = this.#unread.get(name);
    const isNewest = known === undefined || +known.createdAt <= +createdAt;
    if (endsKey) {
      this.#hiding.add(id);
      this.#endedMs.set(name, +createdAt);
      if (this.#endedMs.size > maxEndedKeys) this.#endedMs.delete(this.#endedMs.keys().next().value as string);
      if (isNewest) this.#unread.delete(name);
    } else if (!isEdit(message) && author !== this.#reader) {
      if (known !== undefined) this.#hiding.add(isNewest ? id : known.id);
      if (isNewest) this.#unread.set(name, { id, createdAt });
    }
    this.#report();
  }

  #remove(ids: readonly string[]): void {
    for (const id of ids) this.#erased.add(id);
    for (const [name, { id }] of this.#unread) if (this.#erased.has(id)) this.#unread.delete(name);
    this.#report();
    if (this.#unread.size <= maxCount) this.#resume();
  }

  #report(): void {
    const { size } = this.#unread;
    if (size !== this.#shown) this.#show({ count: Math.min(size, maxCount), exact: size <= maxCount });
    this.#shown = size;
  }
}
