import type { MessageCount } from '@grapevine/shared/contracts/messages/message-count.ts';
import type { ErasedMessage, Topic } from '@grapevine/shared/contracts/node-api.ts';
import type { Vector } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import type { TopicPosition } from '@grapevine/shared/contracts/positions/cursor.ts';
import type { HistoryKind } from '@grapevine/shared/contracts/positions/expired-history.ts';
import { everyTopic, type TopicAccess } from '@grapevine/shared/identity/topic-access.ts';
import { erasuresTopic, isInternalTopic, recordMark } from '@grapevine/shared/log/internal-topics.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { LocalEntry } from '../../log/archived-record.ts';
import type { Segment } from '../../log/segment.ts';
import type { ClosedLogs } from '../../replication/closed-logs/closed-logs.ts';
import { readHead } from '../store/head-record.ts';
import { hashOfKey, type Indexes } from '../store/indexes/indexes.ts';
import type { SpentKey } from '../store/indexes/spent-keys.ts';
import type { Change, KeyValueReader } from '../store/key-value.ts';
import { firstKey, lastKey, listedTopic, postingKey, seqKey, seqOfKey, successor, topicKey } from '../store/keys.ts';
import { checkedIdAt } from '../store/stored-log.ts';
import { carriersOf, ownerOf, rethrow } from './duplicates.ts';
import { firstSpentKey, spentKeyOf } from './erasure/erased-publishes.ts';
import { isBehindHorizon } from './erasure/horizons.ts';
import { erasedBy, type RequestedErasures } from './erasure/requested-erasures.ts';
import {
  compareMessages,
  type PostedMessage,
  placeOf,
  positionOf,
  postedRecords,
  type TopicPlace,
  walkBackward,
  walkForward,
} from './postings.ts';
import { locate } from './reading/locate.ts';
import { LogSearch } from './reading/log-search.ts';
import { FilterScan, type MessageFilter, nearer, timeBounds, walkUntil } from './reading/message-filter.ts';
import { type Clocks, ReadProgress } from './reading/read-progress.ts';
import type { SegmentCache } from './reading/segment-cache.ts';
import { TopicSeeker } from './reading/topic-seeker.ts';
import { countUnread, type Unread, unreadAfter, unreadSince, walkUnread } from './reading/unread-count.ts';
import { unreadFrom } from './reading/unread-from.ts';
import { type KeyOfTopic, keyOfTopic } from './state-records.ts';
import type { StoredEntry } from './stored-entry.ts';
import type { StoredHeads } from './stored-heads.ts';
import { postingPlaceOf } from './topic-postings.ts';
import { decodeTopicRecord, emptyTopic, topicOf } from './topic-record.ts';
import { isNewestOfKey, type Walk, walkKey, walkState } from './topic-state.ts';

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

/** A part of what a reader lacks. */
export interface EntriesSince {
  readonly items: StoredEntry[];
  readonly vector: Vector;
  readonly more: boolean;
}

/**
 * The read model: projections of the logs, written in the same transaction as their segments. Each call reads one
 * snapshot of the flushed data.
 */
export class Views {
  readonly #reader: KeyValueReader;
  readonly #indexes: Indexes;
  readonly #segments: SegmentCache;
  readonly #erasures: RequestedErasures;
  readonly #closedLogs: ClosedLogs;
  readonly #heads: StoredHeads;
  /** Ends spent idempotency keys. A running node sets one that is never ahead of most members. */
  clock: Clock;
  readonly #topicListeners = new Set<(changed: readonly Topic[]) => void>();

  constructor(
    reader: KeyValueReader,
    indexes: Indexes,
    segments: SegmentCache,
    erasures: RequestedErasures,
    closedLogs: ClosedLogs,
    heads: StoredHeads,
    clock: Clock,
  ) {
    this.#reader = reader;
    this.#indexes = indexes;
    this.#segments = segments;
    this.#erasures = erasures;
    this.#closedLogs = closedLogs;
    this.#heads = heads;
    this.clock = clock;
  }

  /** Number of flushed entries per origin. Like all vectors here, it names closed logs together: see `ClosedLogs`. */
  vector(): Vector {
    return this.#heads.vector();
  }

  /** The vector, and the clock value of each origin's newest flushed entry. */
  reach(): { readonly vector: Vector; readonly clocks: Clocks } {
    return { vector: this.#heads.vector(), clocks: this.#heads.clocks() };
  }

  /** Returns a vector that names each log, also the closed ones. */
  expand(vector: Vector): Vector {
    return this.#closedLogs.expand(vector);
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

  /**
   * One page of a topic. Returns an empty page for an unknown topic. Skips hidden duplicates (same author and
   * idempotency key).
   *
   * With a filter for author or headers, a page may have fewer items than requested, or none, and then has `stop`.
   * `hasNext` and `hasPrevious` consider only the filter's key and time range. With `progress`, a page may also end
   * early with `stop`, if the unread messages are scattered among very many read ones. So may any page while some of
   * its messages wait for their erasure.
   */
  page(query: PageQuery): Page {
    if (isInternalTopic(query.topic)) return { items: [], hasNext: false, hasPrevious: false };
    const forward = query.direction === 'forward';
    const [start, end] = forward ? [query.after, query.before] : [query.before, query.after];
    const bound = end && placeOf(end);
    const from =
      query.progress === undefined ? start && placeOf(start) : unreadFrom(this.#reader, this.#heads, query.progress);
    const { limit, progress, filter = {} } = query;
    const inWindow = (message: PostedMessage) =>
      bound === undefined || (forward ? compareMessages(message, bound) < 0 : compareMessages(message, bound) > 0);
    const look = new FilterScan(filter, progress, ({ origin, firstSeq, seq }) =>
      this.#segments.entry(origin, firstSeq, seq),
    );
    const { found, more, stop } = take(this.#walk(query, forward, from), limit, inWindow, look);
    const behind = from !== undefined && this.#walk(query, !forward, found[0] ?? bound).some(() => true);
    const items = found.flatMap(({ origin, firstSeq, seq }) => this.readable(origin, firstSeq, seq) ?? []);
    // Messages that wait for their erasure shorten the page, and may leave it without an item to continue from.
    const last = stop ?? (more && items.length < found.length ? found.at(-1) : undefined);
    const stopped = last === undefined ? {} : { stop: positionOf(last) };
    return forward
      ? { items, hasNext: more, hasPrevious: behind, ...stopped }
      : { items: items.reverse(), hasNext: behind, hasPrevious: more, ...stopped };
  }

  /**
   * How many messages of a topic a reader has not read. `read` is what it has: the progress of a cursor, or the vector
   * of a token.
   */
  unread(topic: string, read: ReadProgress | Vector): MessageCount {
    if (isInternalTopic(topic)) return { count: 0, exact: true };
    const unread = read instanceof ReadProgress ? unreadAfter(this.#reader, this.#heads, read) : this.#unread(read);
    return countUnread(this.#reader, topic, unread);
  }

  /**
   * The messages of a topic that `since` does not cover, newest first; see `walkUnread`. One that waits for its erasure
   * is undefined. Read them without an `await` in between. Throws `DataDamage`.
   */
  *newestSince(topic: string, since: Vector): Iterable<StoredEntry | undefined | 'read' | 'gave up'> {
    if (isInternalTopic(topic)) return;
    for (const found of walkUnread(this.#reader, topic, this.#unread(since))) {
      if (typeof found === 'string') yield found;
      else yield this.readable(found.origin, found.firstSeq, found.seq);
    }
  }

  #unread(since: Vector): Unread {
    const short = this.#closedLogs.withNewest(since);
    const readTo = this.#readTo(short ?? this.expand(since), short !== undefined);
    return unreadSince(this.#reader, short === undefined ? this.#heads.all() : this.#heads.open(), readTo);
  }

  message(id: string): StoredEntry | undefined {
    const place = this.locate(id);
    return place === undefined ? undefined : this.entry(place.origin, place.seq);
  }

  /** Finds a message by its id, even if its body has been erased. */
  locate(id: string): { readonly origin: string; readonly seq: number } | undefined {
    return locate(this.#reader, this.#indexes, id);
  }

  /** The topic of a message, also after its erasure was requested; undefined if it is not known. */
  topicOfMessage(id: string): string | undefined {
    return this.message(id)?.entry.topic ?? this.#erasures.topicOf(id);
  }

  /** A record that requests the erasure of the message, if this node has one. */
  erasureOf(id: string): StoredEntry | undefined {
    const place = this.#erasures.recordOf(id);
    return place && this.#storedAt(place);
  }

  /** Whether the id is that of a record of the nodes, such as a revocation. Proofs show such ids to clients. */
  isRecord(id: string): boolean {
    const place = this.locate(id);
    const entry = place && this.#storedAt(place)?.entry;
    return entry !== undefined && isInternalTopic(entry.topic) && entry.body?.[0] === recordMark;
  }

  /** The entry in a place, even if clients may not read it. */
  #storedAt({ origin, seq }: Pick<LocalEntry, 'origin' | 'seq'>): StoredEntry | undefined {
    const firstSeq = this.#segments.startOf(origin, seq);
    return firstSeq === undefined ? undefined : this.#segments.entry(origin, firstSeq, seq);
  }

  /**
   * The ids of all messages in this message's topic that have its author and idempotency key, hidden ones too: two
   * nodes can store one message when a client retries. Only `id` itself if the message has no key or cannot be read.
   * Throws `DataDamage` if a copy is damaged.
   */
  copiesOf(id: string): readonly string[] {
    const { topic, author, idempotencyKey } = this.message(id)?.entry ?? {};
    if (author === undefined || idempotencyKey === undefined) return [id];
    return carriersOf(this.#reader, this.#indexes, author, idempotencyKey, rethrow)
      .filter(({ entry }) => entry.topic === topic)
      .map(({ entry }) => checkedIdAt(this.#reader, entry))
      .toArray();
  }

  /**
   * The messages of a key, newest first: those that come before a place, or else all. Read them without an `await` in
   * between. Throws `DataDamage`.
   */
  *earlierOfKey(key: KeyOfTopic, before?: TopicPlace): Generator<StoredEntry> {
    for (const { origin, firstSeq, seq } of walkKey(this.#reader, key, { forward: false, from: before })) {
      const stored = this.readable(origin, firstSeq, seq);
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

  entry(origin: string, seq: number): StoredEntry | undefined {
    const firstSeq = this.#segments.startOf(origin, seq);
    return firstSeq === undefined ? undefined : this.readable(origin, firstSeq, seq);
  }

  /**
   * The entry, unless it was erased, its erasure was requested, or it is a record of the nodes. `firstSeq` is the start
   * of its segment, which makes this faster than `entry`.
   */
  readable(origin: string, firstSeq: number, seq: number): StoredEntry | undefined {
    const stored = this.#segments.entry(origin, firstSeq, seq);
    if (stored === undefined || this.#erasures.has(stored.id) || isInternalTopic(stored.entry.topic)) return undefined;
    return stored;
  }

  /** An entry of an internal topic, unless it was erased. */
  record(origin: string, firstSeq: number, seq: number): LocalEntry | undefined {
    return this.#segments.entry(origin, firstSeq, seq)?.entry;
  }

  /** The message that owns this author's idempotency key: the one with the smallest `(hlc, origin, seq)`. */
  byIdempotencyKey(author: string, key: string): StoredEntry | undefined {
    const owner = ownerOf(this.#reader, this.#indexes, author, key);
    if (owner === undefined) return undefined;
    return this.readable(owner.entry.origin, owner.segment.firstSeq, owner.entry.seq);
  }

  /**
   * What a publish with this author and idempotency key would repeat: the message that owns the key, or else the note
   * of one that is erased. Undefined if the key is free. Throws `DataDamage`.
   */
  earlierPublish(author: string, key: string): StoredEntry | SpentKey | undefined {
    const keyHash = hashOfKey(author, key);
    const places = this.#indexes.keys.find(this.#reader, keyHash);
    if (places.length === 0) return undefined;
    const nowMs = this.clock.wallMs();
    const owner = ownerOf(this.#reader, this.#indexes, author, key);
    const stored = owner && this.#storedAt(owner.entry);
    if (stored !== undefined && !this.#erasures.has(stored.id))
      return this.entry(stored.entry.origin, stored.entry.seq);
    // A message that waits for its erasure has no note yet.
    return (stored && spentKeyOf(stored, nowMs)) ?? firstSpentKey(this.#reader, places, keyHash, nowMs);
  }

  /**
   * Entries that the vector `since` does not cover, if `isWanted` accepts them. An empty set of `topics` means all that
   * `access` allows. `vector` covers everything up to the returned items, including skipped entries. With `more`, call
   * again at once. Each origin's items are in order. After the closed logs, those of one call are in topic order.
   */
  since(
    since: Vector,
    topics: ReadonlySet<string>,
    limit: number,
    access = everyTopic,
    isWanted?: (entry: LocalEntry) => boolean,
  ): EntriesSince {
    return this.#after(since, limit, new LogSearch(this.#reader, topics, access), (segment) => {
      const visible = this.#visibleIn(segment, topics, access);
      if (isWanted === undefined) return visible;
      return visible.filter((seq) => {
        const entry = this.#segments.entry(segment.origin, segment.firstSeq, seq)?.entry;
        return entry !== undefined && isWanted(entry);
      });
    });
  }

  /**
   * Like `since`, but only messages that are the newest of their key now, including those that end it. A reader that
   * applies them in this order to the state of the topics gets their current state.
   */
  stateSince(...[since, topics, limit, access, isWanted]: Parameters<Views['since']>): EntriesSince {
    const isWantedState = (entry: LocalEntry): boolean =>
      (isWanted?.(entry) ?? true) && isNewestOfKey(this.#reader, entry);
    return this.since(since, topics, limit, access, isWantedState);
  }

  /** Whether retention may have removed something that a reader of `topics` would have got after `since`. */
  hasExpired(since: Vector, kind: HistoryKind, topics: TopicAccess): boolean {
    const short = this.#closedLogs.withNewest(since);
    const readTo = this.#readTo(short ?? this.expand(since), short !== undefined);
    return (short === undefined ? this.#heads.all() : this.#heads.open()).some(({ origin, size }) => {
      const read = { origin, size: readTo(origin) };
      return read.size < size && isBehindHorizon(this.#reader, read, kind, topics);
    });
  }

  /**
   * The entries after `since` that `wantedIn` selects by their sequence numbers, in the segments that `search` visits.
   */
  #after(
    since: Vector,
    limit: number,
    search: LogSearch,
    wantedIn: (segment: Segment) => readonly number[],
  ): EntriesSince {
    // Most readers have read all closed logs. Their vectors stay short, so that their reads do not depend on how many
    // closed logs there are.
    const short = this.#closedLogs.withNewest(since);
    const vector = short ?? new Map(this.#closedLogs.expand(since));
    const readTo = this.#readTo(vector, short !== undefined);
    const items: StoredEntry[] = [];
    const heads = short === undefined ? this.#closedLogs.inOrder(this.#heads.all()) : this.#heads.open();
    for (const head of heads) {
      const { origin } = head;
      if (items.length === limit || search.isExhausted) break;
      let seq = readTo(origin);
      let firstSeq = seq < head.size ? this.#segments.startOf(origin, seq) : undefined;
      while (firstSeq !== undefined && items.length < limit && !search.isExhausted) {
        const segment = this.#segments.segment(origin, firstSeq);
        const wanted = wantedIn(segment).filter((place) => place >= seq);
        const taken = wanted.slice(0, limit - items.length);
        items.push(...taken.flatMap((place) => this.readable(origin, segment.firstSeq, place) ?? []));
        const untaken = wanted[taken.length];
        seq = untaken ?? search.next(head, segment, wanted.length > 0);
        if (untaken === undefined) firstSeq = seq < head.size ? seq : undefined;
      }
      if (seq > 0) vector.set(origin, seq);
    }
    // Closed logs must be read in their order, or the token after a part of the items could not summarise them.
    if (short !== undefined) items.sort((a, b) => compareMessages(a.entry, b.entry));
    const more = heads.some(({ origin, size }) => readTo(origin) < size);
    return { items, vector: short ?? this.#closedLogs.summarise(vector), more };
  }

  /**
   * Returns a function that tells how many entries of a log `vector` covers. A *short* vector comes from
   * `ClosedLogs.withNewest`: it covers all closed logs without naming them.
   */
  #readTo(vector: Vector, isShort: boolean): (origin: string) => number {
    const { closed } = this.#closedLogs;
    return (origin) => vector.get(origin) ?? (isShort ? closed.get(origin) : undefined) ?? 0;
  }

  /**
   * Messages whose erasure was requested in the entries that `until` covers and `since` does not. `topics` and `access`
   * are as for `since`.
   */
  erasures(since: Vector, until: Vector, topics: ReadonlySet<string>, access = everyTopic): ErasedMessage[] {
    const read = this.#closedLogs.withNewest(since);
    const reached = this.#closedLogs.withNewest(until);
    const isShort = read !== undefined && reached !== undefined;
    const readTo = this.#readTo(isShort ? read : this.expand(since), isShort);
    const erased = [...(isShort ? reached : this.expand(until))].flatMap(([origin, end]) =>
      this.#erasuresIn(origin, readTo(origin), end).flatMap(erasedBy).toArray(),
    );
    // An unknown topic has no name, so only callers with access to all topics learn of these messages.
    return erased.filter(({ topic }) => access.allows(topic) && (topics.size === 0 || topics.has(topic)));
  }

  /** The records of erasures in a log, from entry `from` up to but excluding `end`. */
  *#erasuresIn(origin: string, from: number, end: number): Generator<LocalEntry> {
    const log = from < end ? readHead(this.#reader, origin)?.head : undefined;
    if (log === undefined) return;
    const seeker = new TopicSeeker(this.#reader, log, [erasuresTopic]);
    for (let firstSeq = this.#segments.startOf(origin, from) ?? end; firstSeq < Math.min(end, log.size); ) {
      const segment = this.#segments.segment(origin, firstSeq);
      for (const seq of this.#postedIn(segment, erasuresTopic)) {
        const record = seq >= from && seq < end ? this.record(origin, firstSeq, seq) : undefined;
        if (record !== undefined) yield record;
      }
      firstSeq = seeker.next(segment);
    }
  }

  /**
   * Calls `listener` after each flushed write with the topics that it changed by adding, hiding or erasing messages. A
   * topic without messages has count 0. Returns a function that removes the listener.
   */
  onTopics(listener: (changed: readonly Topic[]) => void): () => void {
    this.#topicListeners.add(listener);
    return () => this.#topicListeners.delete(listener);
  }

  /** Notifies listeners of the topics in `changes`, which are flushed now. */
  announce(changes: Iterable<Change>): void {
    if (this.#topicListeners.size === 0) return;
    const changed: Topic[] = [];
    for (const { table, key, value } of changes) {
      if (table !== 'topics') continue;
      const name = listedTopic(key);
      if (name === undefined || isInternalTopic(name)) continue;
      changed.push(topicOf(name, value === undefined ? emptyTopic : decodeTopicRecord(name, value)));
    }
    if (changed.length > 0) for (const listener of this.#topicListeners) listener(changed);
  }

  /**
   * Sequence numbers of the segment's visible entries in any of `topics`, ascending. An empty set means all that
   * `access` allows.
   */
  #visibleIn(segment: Segment, topics: ReadonlySet<string>, access: TopicAccess): number[] {
    const { origin, firstSeq, head } = segment;
    if (topics.size === 0) {
      const range = { from: seqKey(origin, firstSeq), to: seqKey(origin, head.size) };
      const hidden = new Set(Array.from(this.#reader.range('hidden', range), ([key]) => seqOfKey(key)));
      const visible = segment.records
        .flatMap(({ kind }, i) => (kind === 'erased' ? [] : firstSeq + i))
        .filter((seq) => !hidden.has(seq));
      if (access.isUnlimited) return visible;
      const topicOf = (seq: number): string | undefined => this.#segments.entry(origin, firstSeq, seq)?.entry.topic;
      return visible.filter((seq) => access.allows(topicOf(seq) ?? ''));
    }
    const posted = [...topics].flatMap((topic) => (access.allows(topic) ? this.#postedIn(segment, topic) : []));
    return posted.sort((a, b) => a - b);
  }

  /** Sequence numbers of the segment's entries in `topic`. */
  #postedIn(segment: Segment, topic: string): number[] {
    const { firstSeq } = segment;
    const posting = this.#reader.get('postings', postingKey(topic, postingPlaceOf(segment)));
    return posting === undefined ? [] : Array.from(postedRecords(posting), (record) => firstSeq + record);
  }

  #walk(query: PageQuery, forward: boolean, start: TopicPlace | undefined): Generator<PostedMessage> {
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
 * The first messages of a walk that match the filter and are accepted by `inWindow`. `more` tells whether others
 * follow, and `stop` where the budget was used up.
 */
function take(
  walk: Generator<PostedMessage>,
  limit: number,
  inWindow: (message: PostedMessage) => boolean,
  look: FilterScan,
): { found: PostedMessage[]; more: boolean; stop?: PostedMessage } {
  const found: PostedMessage[] = [];
  let last: PostedMessage | undefined;
  for (const message of walk) {
    const isRead = look.skips(message);
    if ((found.length === limit && !isRead) || !inWindow(message)) return { found, more: true };
    if (look.isExhausted && last !== undefined)
      return { found, more: true, ...(found.length === limit ? {} : { stop: last }) };
    if (!isRead && look.matches(message)) found.push(message);
    last = message;
  }
  return { found, more: false };
}
