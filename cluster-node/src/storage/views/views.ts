import type { MessageCount } from '@grapevine/shared/contracts/messages/message-count.ts';
import type { ErasedMessage, Topic } from '@grapevine/shared/contracts/node-api.ts';
import type { Vector } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import type { TopicPosition } from '@grapevine/shared/contracts/positions/cursor.ts';
import type { HistoryKind } from '@grapevine/shared/contracts/positions/expired-history.ts';
import type { TopicAccess } from '@grapevine/shared/identity/topic-access.ts';
import type { LocalEntry } from '../../replication/wire/archived-record.ts';
import type { TopicPlace } from './postings.ts';
import type { MessageFilter } from './reading/message-filter.ts';
import type { Clocks, ReadProgress } from './reading/read-progress.ts';
import type { KeyOfTopic } from './state-records.ts';
import type { StoredEntry } from './stored-entry.ts';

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
  readonly hasNext: boolean;
  readonly hasPrevious: boolean;
  /**
   * The last message that was checked, if the page ended before it found enough matches. The next page continues from
   * there.
   */
  readonly stop?: TopicPosition;
}

/** The read model: projections of the logs, written in the same transaction as their segments. */
export interface Views {
  /** Number of flushed entries per origin. Like all vectors here, it names closed logs together: see `ClosedLogs`. */
  vector(): Vector;
  /** Returns a vector that names each log. */
  expand(vector: Vector): Vector;
  /** The vector, and the clock value of each origin's newest flushed entry. */
  reach(): { readonly vector: Vector; readonly clocks: Clocks };
  /** Topics in byte order of their names, after `after` and before `before`. */
  topics(limit: number, after?: string, before?: string): Topic[];
  topic(name: string): Topic | undefined;
  /**
   * One page of a topic. Returns an empty page for an unknown topic. Skips hidden duplicates (same author and
   * idempotency key).
   *
   * With a filter for author or headers, a page may have fewer items than requested, or none, and then has `stop`.
   * `hasNext` and `hasPrevious` consider only the filter's key and time range. With `progress`, a page may also end
   * early with `stop`, if the unread messages are scattered among very many read ones. So may any page while some of
   * its messages wait for their erasure.
   */
  page(query: PageQuery): Page;
  /**
   * How many messages of a topic a reader has not read. `read` is what it has: the progress of a cursor, or the vector
   * of a token.
   */
  unread(topic: string, read: ReadProgress | Vector): MessageCount;
  /**
   * The messages of a topic that `since` does not cover, newest first; see `walkUnread`. One that waits for its erasure
   * is undefined. Read them without an `await` in between. Throws `DataDamage`.
   */
  newestSince(topic: string, since: Vector): Iterable<StoredEntry | undefined | 'read' | 'gave up'>;
  message(id: string): StoredEntry | undefined;
  /** Finds a message by its id, even if its body has been erased. */
  locate(id: string): { readonly origin: string; readonly seq: number } | undefined;
  /** Whether the id is that of a record of the nodes, such as a revocation. Proofs show such ids to clients. */
  isRecord(id: string): boolean;
  /** The topic of a message, also after its erasure was requested; undefined if it is not known. */
  topicOfMessage(id: string): string | undefined;
  /**
   * The ids of all messages in this message's topic that have its author and idempotency key, hidden ones too: two
   * nodes can store one message when a client retries. Only `id` itself if the message has no key or cannot be read.
   * Throws `DataDamage` if a copy is damaged.
   */
  copiesOf(id: string): readonly string[];
  /**
   * The messages of a key, newest first: those that come before a place, or else all. Read them without an `await` in
   * between. Throws `DataDamage`.
   */
  earlierOfKey(key: KeyOfTopic, before?: TopicPlace): IteratorObject<StoredEntry>;
  /** The number of messages whose erasure was requested: by anyone, and first by `requester`. */
  erasedCounts(requester: string): { readonly all: number; readonly own: number };
  /** A record that requests the erasure of the message, if this node has one. */
  erasureOf(id: string): StoredEntry | undefined;
  /** Whether a message that is erased had replaced the repeated message `id` for this group. */
  hasEnded(id: string, group: string): boolean;
  entry(origin: string, seq: number): StoredEntry | undefined;
  /** The message that owns this author's idempotency key: the one with the smallest `(hlc, origin, seq)`. */
  byIdempotencyKey(author: string, key: string): StoredEntry | undefined;
  /**
   * Entries that the vector `since` does not cover, in order for each origin. An empty set of `topics` means all that
   * `access` allows. `vector` covers everything up to the returned items, including skipped entries of other topics.
   * `more` tells whether the caller should immediately call again. Entries for which `isWanted` returns false are
   * skipped too.
   */
  since(
    since: Vector,
    topics: ReadonlySet<string>,
    limit: number,
    access?: TopicAccess,
    isWanted?: (entry: LocalEntry) => boolean,
  ): { items: StoredEntry[]; vector: Vector; more: boolean };
  /**
   * Like `since`, but only messages that are the newest of their key now, including those that end it. A reader that
   * applies them in this order to the state of the topics gets their current state.
   */
  stateSince(
    since: Vector,
    topics: ReadonlySet<string>,
    limit: number,
    access?: TopicAccess,
    isWanted?: (entry: LocalEntry) => boolean,
  ): { items: StoredEntry[]; vector: Vector; more: boolean };
  /** Whether retention may have removed something that a reader of `topics` would have got after `since`. */
  hasExpired(since: Vector, kind: HistoryKind, topics: TopicAccess): boolean;
  /** Number of messages of all origins. */
  count(): number;
  /**
   * Messages whose erasure was requested in the entries that `until` covers and `since` does not. `topics` and `access`
   * are as for `since`.
   */
  erasures(since: Vector, until: Vector, topics: ReadonlySet<string>, access?: TopicAccess): ErasedMessage[];
  /**
   * Calls `listener` after each flushed write with the topics that it changed by adding, hiding or erasing messages. A
   * topic without messages has count 0. Returns a function that removes the listener.
   */
  onTopics(listener: (changed: readonly Topic[]) => void): () => void;
}
