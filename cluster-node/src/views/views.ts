import type { MessageCount } from '@grapevine/shared/contracts/messages/message-count.ts';
import type { ErasedMessage, Topic } from '@grapevine/shared/contracts/node-api.ts';
import type { Vector } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import type { HistoryKind } from '@grapevine/shared/contracts/positions/expired-history.ts';
import { everyTopic, type TopicAccess } from '@grapevine/shared/identity/topic-access.ts';
import { isInternalTopic, recordMark } from '@grapevine/shared/log/internal-topics.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { ClosedLogs } from '../closed-logs/closed-logs.ts';
import type { LocalEntry } from '../log/archived-record.ts';
import type { LogPosition } from '../log/log-position.ts';
import { hashOfKey, type Indexes } from '../store/indexes/indexes.ts';
import { isStillSpent, type SpentKey } from '../store/indexes/spent-keys.ts';
import type { KeyValueReader } from '../store/key-value.ts';
import { firstKey, lastKey, listedTopic, successor, topicKey } from '../store/keys.ts';
import { carriersOf, ownerOf, rethrow } from './duplicates.ts';
import { EntryLookup } from './entry-lookup.ts';
import { firstSpentKey, spentKeyOf } from './erasure/erased-publishes.ts';
import type { RequestedErasures } from './erasure/requested-erasures.ts';
import { type EntriesSince, LogSync } from './log-sync.ts';
import { compareMessages, type OrderPosition } from './postings.ts';
import { locate } from './reading/locate.ts';
import { type Clocks, ReadProgress } from './reading/read-progress.ts';
import type { SegmentCache } from './reading/segment-cache.ts';
import { countUnread, unreadAfter, walkUnread } from './reading/unread-count.ts';
import type { KeyOfTopic } from './state-records.ts';
import type { StoredEntry } from './stored-entry.ts';
import type { StoredHeads } from './stored-heads.ts';
import { type TopicListener, TopicListeners } from './topic-listeners.ts';
import { type Page, type PageQuery, TopicPages } from './topic-pages.ts';
import { decodeTopicRecord, topicOf } from './topic-record.ts';
import { isNewestOfKey, walkKey } from './topic-state.ts';

/**
 * The read model: projections of the logs, written in the same transaction as their segments. Each call reads one
 * snapshot of the flushed data.
 */
export class Views {
  readonly #reader: KeyValueReader;
  readonly #indexes: Indexes;
  readonly #segments: SegmentCache;
  readonly #entries: EntryLookup;
  readonly #pages: TopicPages;
  readonly #sync: LogSync;
  readonly #erasures: RequestedErasures;
  readonly #closedLogs: ClosedLogs;
  readonly #heads: StoredHeads;
  /** The store announces each flushed write here. */
  readonly topicListeners = new TopicListeners();

  constructor(
    reader: KeyValueReader,
    indexes: Indexes,
    segments: SegmentCache,
    erasures: RequestedErasures,
    closedLogs: ClosedLogs,
    heads: StoredHeads,
  ) {
    this.#reader = reader;
    this.#indexes = indexes;
    this.#segments = segments;
    this.#entries = new EntryLookup(segments, erasures);
    this.#pages = new TopicPages(reader, this.#entries, heads);
    this.#sync = new LogSync(reader, segments, this.#entries, closedLogs, heads);
    this.#erasures = erasures;
    this.#closedLogs = closedLogs;
    this.#heads = heads;
  }

  /** The size of all entries that reads have had to decode and check so far, because they were not in the cache. */
  get loadedBytes(): number {
    return this.#segments.loadedBytes;
  }

  /** Number of flushed entries per origin. Like all vectors here, it names closed logs together: see `ClosedLogs`. */
  vector(): Vector {
    return this.#heads.vector();
  }

  /**
   * The vector, if `onTopics` has reported all writes that the vector covers. Two writes can be flushed together, and
   * reads then see the second write while the first is reported.
   */
  reportedVector(): Vector | undefined {
    return this.#heads.isAhead ? undefined : this.#heads.vector();
  }

  /** The vector, and the clock value of each origin's newest flushed entry. */
  reach(): { readonly vector: Vector; readonly clocks: Clocks } {
    return { vector: this.#heads.vector(), clocks: this.#heads.clocks() };
  }

  /** Returns a vector that names each log, including the closed logs. */
  expand(vector: Vector): Vector {
    return this.#closedLogs.expand(vector);
  }

  /** Returns a vector that covers the same, with one item for all closed logs that it covers. */
  summarise(vector: Vector): Vector {
    return this.#closedLogs.withNewest(vector) ?? this.#closedLogs.summarise(this.expand(vector));
  }

  /** Number of messages of all origins. */
  count(): number {
    return this.#heads.messages;
  }

  /** Topics in byte order of their names, after `after` and before `before`. */
  topics(limit: number, after?: string, before?: string): Topic[] {
    const from = after === undefined ? firstKey : successor(topicKey(after));
    const to = before === undefined ? lastKey : topicKey(before);
    const topics: Topic[] = [];
    for (const [key, record] of this.#reader.range('topics', { from, to })) {
      if (topics.length >= limit) break;
      const name = listedTopic(key);
      if (name === undefined || isInternalTopic(name)) continue;
      topics.push(topicOf(name, decodeTopicRecord(name, record)));
    }
    return topics;
  }

  topic(name: string): Topic | undefined {
    const record = isInternalTopic(name) ? undefined : this.#reader.get('topics', topicKey(name));
    return record === undefined ? undefined : topicOf(name, decodeTopicRecord(name, record));
  }

  /** One page of a topic: see `TopicPages.read`. */
  page(query: PageQuery): Page {
    return this.#pages.read(query);
  }

  /**
   * How many messages of a topic a reader has not read. `read` is what the reader has read: the progress of a cursor,
   * or the vector of a token.
   */
  unread(topic: string, read: ReadProgress | Vector): MessageCount {
    if (isInternalTopic(topic)) return { count: 0, exact: true };
    const unread =
      read instanceof ReadProgress ? unreadAfter(this.#reader, this.#heads, read) : this.#sync.unread(read);
    return countUnread(this.#reader, topic, unread);
  }

  /**
   * The messages of a topic that `since` does not cover, newest first; see `walkUnread`. A message that waits for its
   * erasure is undefined. Read the messages without an `await` in between. Throws `DataCorruption`.
   */
  *newestSince(topic: string, since: Vector): Iterable<StoredEntry | undefined | 'read' | 'gave up'> {
    if (isInternalTopic(topic)) return;
    for (const found of walkUnread(this.#reader, topic, this.#sync.unread(since))) {
      if (typeof found === 'string') yield found;
      else yield this.#entries.readable(found.origin, found.seq, found.firstSeq);
    }
  }

  message(id: string): StoredEntry | undefined {
    const position = this.locate(id);
    return position === undefined ? undefined : this.entry(position.origin, position.seq);
  }

  /** Finds a message by its id, even if its body has been erased. */
  locate(id: string): LogPosition | undefined {
    return locate(this.#reader, this.#indexes, id);
  }

  /** The topic of a message, also after its erasure was requested; undefined if it is not known. */
  topicOfMessage(id: string): string | undefined {
    return this.message(id)?.entry.topic ?? this.#erasures.topicOf(id);
  }

  /** A record that requests the erasure of the message, if this node has one. */
  erasureOf(id: string): StoredEntry | undefined {
    const position = this.#erasures.recordOf(id);
    return position && this.#entries.stored(position.origin, position.seq);
  }

  /** Whether the id is the id of an internal record, such as a revocation. Proofs show such ids to clients. */
  isRecord(id: string): boolean {
    const position = this.locate(id);
    const entry = position && this.#entries.stored(position.origin, position.seq)?.entry;
    return entry !== undefined && isInternalTopic(entry.topic) && entry.body?.[0] === recordMark;
  }

  /** The ids of `copiesOfEntry`. Only `id` itself if the message cannot be read. */
  copiesOf(id: string): readonly string[] {
    const entry = this.message(id)?.entry;
    const copies = entry === undefined ? [] : this.copiesOfEntry(entry);
    return copies.length === 0 ? [id] : copies.map((copy) => copy.id);
  }

  /**
   * All readable messages in this message's topic that have its author and idempotency key, including hidden
   * duplicates, in topic order: two nodes can store one message when a client retries. Empty if the index knows no
   * second message. Throws `DataCorruption` if a copy is corrupted.
   */
  copiesOfEntry({ topic, author, idempotencyKey }: LocalEntry): StoredEntry[] {
    if (idempotencyKey === undefined) return [];
    if (this.#indexes.keys.find(this.#reader, hashOfKey(author, idempotencyKey)).length < 2) return [];
    const copies = carriersOf(this.#reader, this.#indexes, author, idempotencyKey, rethrow)
      .filter(({ entry }) => entry.topic === topic)
      .map(({ entry, segment }) => this.#entries.readable(entry.origin, entry.seq, segment.firstSeq))
      .filter((copy) => copy !== undefined);
    return [...copies].sort((a, b) => compareMessages(a.entry, b.entry));
  }

  /**
   * The messages of a key, newest first: the messages before the position `before`, or else all messages. Read them
   * without an `await` in between. Throws `DataCorruption`.
   */
  *earlierOfKey(key: KeyOfTopic, before?: OrderPosition): Generator<StoredEntry> {
    for (const { origin, firstSeq, seq } of walkKey(this.#reader, key, { forward: false, from: before })) {
      const stored = this.#entries.readable(origin, seq, firstSeq);
      if (stored !== undefined) yield stored;
    }
  }

  /** The number of messages whose erasure was requested: by anyone, and first by `requester`. */
  erasedCounts(requester: string): { readonly all: number; readonly own: number } {
    return { all: this.#erasures.size, own: this.#erasures.countOf(requester) };
  }

  /** Whether a message that is erased had replaced the repeated message `id` for this group. */
  hasEnded(id: string, group: string): boolean {
    return this.#erasures.endedRepetitions.has(id, group);
  }

  /** The entry at a position, if clients may read it: see `EntryLookup`. */
  entry(origin: string, seq: number): StoredEntry | undefined {
    return this.#entries.readable(origin, seq);
  }

  /** Like `entry`, but faster, for a caller that knows where the segment starts. */
  entryInSegment(origin: string, firstSeq: number, seq: number): StoredEntry | undefined {
    return this.#entries.readable(origin, seq, firstSeq);
  }

  /** Like `entryInSegment`, but also finds what clients may not read, such as internal records. */
  internalEntry(origin: string, firstSeq: number, seq: number): LocalEntry | undefined {
    return this.#entries.stored(origin, seq, firstSeq)?.entry;
  }

  /**
   * What a publish with this author and idempotency key would repeat: the message that owns the key, which is the
   * message with the smallest `(hlc, origin, seq)`, or else the note of an erased message with that key. Undefined if
   * the key is free. `agreedClock` says when a spent key ends, so it must not be ahead of most members. Throws
   * `DataCorruption`.
   */
  earlierPublish(author: string, key: string, agreedClock: Clock): StoredEntry | SpentKey | undefined {
    const keyHash = hashOfKey(author, key);
    const positions = this.#indexes.keys.find(this.#reader, keyHash);
    if (positions.length === 0 && !this.#erasures.keys.has(keyHash)) return undefined;
    const nowMs = agreedClock.wallMs();
    const owner = ownerOf(this.#reader, this.#indexes, author, key);
    const stored = owner && this.#entries.stored(owner.entry.origin, owner.entry.seq);
    if (stored !== undefined && !this.#erasures.has(stored.id))
      return this.entry(stored.entry.origin, stored.entry.seq);
    // A message that waits for its erasure has no note yet.
    const spent = (stored && spentKeyOf(stored, nowMs)) ?? firstSpentKey(this.#reader, positions, keyHash, nowMs);
    if (spent !== undefined) return spent;
    // A node that has never had the message knows its key from the erasure, whose record takes longer to read.
    const erased = this.#erasures.keys.find(this.#reader, keyHash);
    return erased.map((one) => one.key).find(({ hlc }) => isStillSpent(hlc, nowMs));
  }

  /** The entries that a vector does not cover: see `LogSync.entriesSince`. */
  since(...query: Parameters<LogSync['entriesSince']>): EntriesSince {
    return this.#sync.entriesSince(...query);
  }

  /**
   * Like `since`, but only messages that are the newest of their key now, including messages that delete their key. A
   * reader that applies them in this order to the state of the topics gets their current state.
   */
  stateSince(...[since, topics, limit, access, isWanted]: Parameters<Views['since']>): EntriesSince {
    const isWantedState = (entry: LocalEntry): boolean =>
      (isWanted?.(entry) ?? true) && isNewestOfKey(this.#reader, entry);
    return this.since(since, topics, limit, access, isWantedState);
  }

  /** Whether a reader at `since` may have missed something: see `LogSync.hasExpired`. */
  hasExpired(since: Vector, kind: HistoryKind, topics: TopicAccess): boolean {
    return this.#sync.hasExpired(since, kind, topics);
  }

  /** The erasures that were requested between two vectors: see `LogSync.erasuresBetween`. */
  erasures(since: Vector, until: Vector, topics: ReadonlySet<string>, access = everyTopic): ErasedMessage[] {
    return this.#sync.erasuresBetween(since, until, topics, access);
  }

  /**
   * Calls `listener` after each flushed write with the topics that it changed by adding, hiding or erasing messages. A
   * topic without messages has count 0. Returns a function that removes the listener.
   */
  onTopics(listener: TopicListener): () => void {
    return this.topicListeners.add(listener);
  }
}
