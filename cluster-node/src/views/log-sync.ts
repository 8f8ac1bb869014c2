import type { ErasedMessage } from '@grapevine/shared/contracts/node-api.ts';
import type { Vector } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import type { HistoryKind } from '@grapevine/shared/contracts/positions/expired-history.ts';
import { everyTopic, type TopicAccess } from '@grapevine/shared/identity/topic-access.ts';
import { erasuresTopic } from '@grapevine/shared/log/internal-topics.ts';
import type { ClosedLogs } from '../closed-logs/closed-logs.ts';
import type { LocalEntry } from '../log/archived-record.ts';
import type { Segment } from '../log/segment.ts';
import { readHead } from '../store/head-record.ts';
import type { KeyValueReader } from '../store/key-value.ts';
import { postingKey, seqKey, seqOfKey } from '../store/keys.ts';
import type { EntryLookup } from './entry-lookup.ts';
import { isBehindHorizon } from './erasure/horizons.ts';
import { erasedBy } from './erasure/requested-erasures.ts';
import { compareMessages, postedRecords } from './postings.ts';
import { LogSearch } from './reading/log-search.ts';
import type { SegmentCache } from './reading/segment-cache.ts';
import { TopicSeeker } from './reading/topic-seeker.ts';
import { type Unread, unreadSince } from './reading/unread-count.ts';
import type { StoredEntry } from './stored-entry.ts';
import type { StoredHeads } from './stored-heads.ts';
import { postingPositionOf } from './topic-postings.ts';

/** A part of the entries that a reader is missing. */
export interface EntriesSince {
  readonly items: StoredEntry[];
  readonly vector: Vector;
  readonly more: boolean;
}

/**
 * Finds the entries that a reader is missing, if the reader's position is a vector. Streams and clients that sync are
 * such readers.
 */
export class LogSync {
  readonly #reader: KeyValueReader;
  readonly #segments: SegmentCache;
  readonly #entries: EntryLookup;
  readonly #closedLogs: ClosedLogs;
  readonly #heads: StoredHeads;

  constructor(
    reader: KeyValueReader,
    segments: SegmentCache,
    entries: EntryLookup,
    closedLogs: ClosedLogs,
    heads: StoredHeads,
  ) {
    this.#reader = reader;
    this.#segments = segments;
    this.#entries = entries;
    this.#closedLogs = closedLogs;
    this.#heads = heads;
  }

  /**
   * Entries that the vector `since` does not cover, if `isWanted` accepts them. An empty set of `topics` means all
   * topics that `access` allows. `vector` covers everything up to the returned items, including skipped entries. With
   * `more`, call again at once. Each origin's items are in order. After the closed logs, the items of one call are in
   * topic order.
   */
  entriesSince(
    since: Vector,
    topics: ReadonlySet<string>,
    limit: number,
    access = everyTopic,
    isWanted?: (entry: LocalEntry) => boolean,
  ): EntriesSince {
    return this.#scanLogs(since, limit, new LogSearch(this.#reader, topics, access), (segment) => {
      const visible = this.#visibleIn(segment, topics, access);
      if (isWanted === undefined) return visible;
      return visible.filter((seq) => {
        const entry = this.#segments.entry(segment.origin, segment.firstSeq, seq)?.entry;
        return entry !== undefined && isWanted(entry);
      });
    });
  }

  /** Tells which messages `since` does not cover, for `countUnread` and `walkUnread`. */
  unread(since: Vector): Unread {
    const short = this.#closedLogs.withNewest(since);
    const readTo = this.#readTo(short ?? this.#closedLogs.expand(since), short !== undefined);
    return unreadSince(this.#reader, short === undefined ? this.#heads.all() : this.#heads.open(), readTo);
  }

  /** Whether retention may have removed something that a reader of `topics` would have got after `since`. */
  hasExpired(since: Vector, kind: HistoryKind, topics: TopicAccess): boolean {
    const short = this.#closedLogs.withNewest(since);
    const readTo = this.#readTo(short ?? this.#closedLogs.expand(since), short !== undefined);
    return (short === undefined ? this.#heads.all() : this.#heads.open()).some(({ origin, size }) => {
      const read = { origin, size: readTo(origin) };
      return read.size < size && isBehindHorizon(this.#reader, read, kind, topics);
    });
  }

  /**
   * The entries after `since` that `wantedIn` selects by their sequence numbers, in the segments that `search` visits.
   */
  #scanLogs(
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
        const wanted = wantedIn(segment).filter((position) => position >= seq);
        const taken = wanted.slice(0, limit - items.length);
        items.push(...taken.flatMap((position) => this.#entries.readable(origin, position, segment.firstSeq) ?? []));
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
   * are as for `entriesSince`.
   */
  erasuresBetween(since: Vector, until: Vector, topics: ReadonlySet<string>, access: TopicAccess): ErasedMessage[] {
    const read = this.#closedLogs.withNewest(since);
    const reached = this.#closedLogs.withNewest(until);
    const isShort = read !== undefined && reached !== undefined;
    const readTo = this.#readTo(isShort ? read : this.#closedLogs.expand(since), isShort);
    const erased = [...(isShort ? reached : this.#closedLogs.expand(until))].flatMap(([origin, end]) =>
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
    for (let firstSeq = this.#segments.startOf(origin, from) ?? end; firstSeq < Math.min(end, log.size);) {
      const segment = this.#segments.segment(origin, firstSeq);
      for (const seq of this.#postedIn(segment, erasuresTopic)) {
        const record = seq >= from && seq < end ? this.#entries.stored(origin, seq, firstSeq)?.entry : undefined;
        if (record !== undefined) yield record;
      }
      firstSeq = seeker.next(segment);
    }
  }

  /**
   * Sequence numbers of the segment's visible entries in any of `topics`, ascending. An empty set means all topics that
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
    const posting = this.#reader.get('postings', postingKey(topic, postingPositionOf(segment)));
    return posting === undefined ? [] : Array.from(postedRecords(posting), (record) => firstSeq + record);
  }
}
