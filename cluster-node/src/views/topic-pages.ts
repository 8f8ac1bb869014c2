import type { TopicPosition } from '@grapevine/shared/contracts/positions/cursor.ts';
import { isInternalTopic } from '@grapevine/shared/log/internal-topics.ts';
import type { KeyValueReader } from '../store/key-value.ts';
import type { EntryLookup } from './entry-lookup.ts';
import {
  compareMessages,
  type OrderPosition,
  type PostedMessage,
  positionOf,
  toOrderPosition,
  walkBackward,
  walkForward,
} from './postings.ts';
import { FilterScan, type MessageFilter, nearer, timeBounds, walkUntil } from './reading/message-filter.ts';
import type { ReadProgress } from './reading/read-progress.ts';
import { unreadFrom } from './reading/unread-from.ts';
import { keyOfTopic } from './state-records.ts';
import type { StoredEntry } from './stored-entry.ts';
import type { StoredHeads } from './stored-heads.ts';
import { type Walk, walkKey, walkState } from './topic-state.ts';

export interface PageQuery {
  readonly topic: string;
  readonly limit: number;
  readonly direction: 'forward' | 'backward';
  /** Exclusive bounds in topic order. */
  readonly after?: TopicPosition;
  readonly before?: TopicPosition;
  /** Only for reading forward, instead of `after`: the page starts with the first unread message. */
  readonly progress?: ReadProgress;
  readonly filter?: MessageFilter;
  /** Only the topic's state: the newest message of each key, without keys that ended. */
  readonly newestPerKey?: boolean;
}

export interface Page {
  /** In topic order, for both directions. */
  readonly items: readonly StoredEntry[];
  /**
   * Whether messages follow the page (`hasNext`) or precede it (`hasPrevious`). In the direction of reading, only
   * messages between `after` and `before` count.
   */
  readonly hasNext: boolean;
  readonly hasPrevious: boolean;
  /**
   * The last message that was checked, if the page ended before it found enough matches. The next page continues from
   * there.
   */
  readonly stop?: TopicPosition;
}

/** Reads a topic in pages, for a reader whose position is a cursor. */
export class TopicPages {
  readonly #reader: KeyValueReader;
  readonly #entries: EntryLookup;
  readonly #heads: StoredHeads;

  constructor(reader: KeyValueReader, entries: EntryLookup, heads: StoredHeads) {
    this.#reader = reader;
    this.#entries = entries;
    this.#heads = heads;
  }

  /**
   * One page of a topic. Returns an empty page for an unknown topic. Skips hidden duplicates (same author and
   * idempotency key).
   *
   * With a filter for author or headers, a page may have fewer items than requested, or none, and then has `stop`.
   * `hasNext` and `hasPrevious` consider only the filter's key and time range. With `progress`, a page may also end
   * early with `stop`, if the unread messages are scattered among very many read messages. Any page may end early while
   * some of its messages wait for their erasure.
   */
  read(query: PageQuery): Page {
    if (isInternalTopic(query.topic)) return { items: [], hasNext: false, hasPrevious: false };
    const forward = query.direction === 'forward';
    const [start, end] = forward ? [query.after, query.before] : [query.before, query.after];
    const bound = end && toOrderPosition(end);
    const from =
      query.progress === undefined
        ? start && toOrderPosition(start)
        : unreadFrom(this.#reader, this.#heads, query.progress);
    const { limit, progress, filter = {} } = query;
    const inWindow = (message: PostedMessage) =>
      bound === undefined || (forward ? compareMessages(message, bound) < 0 : compareMessages(message, bound) > 0);
    const scan = new FilterScan(filter, progress, ({ origin, firstSeq, seq }) =>
      this.#entries.stored(origin, seq, firstSeq),
    );
    const { found, more, stop } = take(this.#walk(query, forward, from), limit, inWindow, scan);
    const behind = from !== undefined && this.#walk(query, !forward, found[0] ?? bound).some(() => true);
    // Many clients read the end of a topic, but few scroll back to the same position.
    const reuse = query.before === undefined ? 'likely' : 'unlikely';
    const items = found.flatMap(
      ({ origin, firstSeq, seq }) => this.#entries.readable(origin, seq, firstSeq, reuse) ?? [],
    );
    // Messages that wait for their erasure shorten the page, and may leave it without an item to continue from.
    const last = stop ?? (more && items.length < found.length ? found.at(-1) : undefined);
    const stopped = last === undefined ? {} : { stop: positionOf(last) };
    return forward
      ? { items, hasNext: more, hasPrevious: behind, ...stopped }
      : { items: items.reverse(), hasNext: behind, hasPrevious: more, ...stopped };
  }

  #walk(query: PageQuery, forward: boolean, start: OrderPosition | undefined): Generator<PostedMessage> {
    const { lower, upper } = timeBounds(query.filter ?? {});
    const walk = this.#walkIndex(query, { forward, from: nearer(start, forward ? lower : upper, forward) });
    const far = forward ? upper : lower;
    return far === undefined ? walk : walkUntil(walk, far, forward);
  }

  /**
   * Walks the narrowest index that has all messages of the query. For a key, that index has only the key's messages.
   */
  #walkIndex({ topic, filter: { key } = {}, newestPerKey }: PageQuery, walk: Walk): Generator<PostedMessage> {
    if (newestPerKey === true) return walkState(this.#reader, topic, walk, key);
    if (key !== undefined) return walkKey(this.#reader, keyOfTopic(topic, key), walk);
    return (walk.forward ? walkForward : walkBackward)(this.#reader, topic, walk.from);
  }
}

/**
 * The first messages of a walk that match the filter and are accepted by `inWindow`. `more` tells whether more messages
 * follow in the window, and `stop` where the budget was used up.
 */
function take(
  walk: Generator<PostedMessage>,
  limit: number,
  inWindow: (message: PostedMessage) => boolean,
  scan: FilterScan,
): { found: PostedMessage[]; more: boolean; stop?: PostedMessage } {
  const found: PostedMessage[] = [];
  let last: PostedMessage | undefined;
  for (const message of walk) {
    if (!inWindow(message)) break;
    const isRead = scan.skips(message);
    if (found.length === limit && !isRead) return { found, more: true };
    if (scan.isExhausted && last !== undefined)
      return { found, more: true, ...(found.length === limit ? {} : { stop: last }) };
    if (!isRead && scan.matches(message)) found.push(message);
    last = message;
  }
  return { found, more: false };
}
