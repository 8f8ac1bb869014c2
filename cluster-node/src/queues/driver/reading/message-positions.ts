import type { MessageFilter } from '@grapevine/shared/contracts/messages/message-filter.ts';
import type { Vector } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import {
  asksForResult,
  deliveryOf,
  jobKeyOf,
  onlyGroupOf,
  repetitionOf,
} from '@grapevine/shared/contracts/queues/queue-headers.ts';
import { nextRunMs, type Repetition } from '@grapevine/shared/contracts/queues/repetition.ts';
import { hlcMs, packHlc } from '@grapevine/shared/log/hlc.ts';
import type { LocalEntry } from '../../../log/archived-record.ts';
import type { LogPosition } from '../../../log/log-position.ts';
import { segmentFirstHlc } from '../../../log/segment.ts';
import { type DataCorruption, orCorrupted, unlessCorrupted } from '../../../store/corruption.ts';
import { readHeads } from '../../../store/head-record.ts';
import type { KeyValueReader } from '../../../store/key-value.ts';
import { clockCheckedSegmentAt } from '../../../store/stored-log.ts';
import { hasHidden, hiddenBetween, isHidden } from '../../../views/duplicates.ts';
import { compareMessages, type OrderPosition, type PostedMessage, walkBackward } from '../../../views/postings.ts';
import type { EntryReader } from '../../../views/stored-entry.ts';
import { isSkippedBy } from '../../core/groups/job-filter.ts';
import type { MessagePosition, MessageReader } from '../../core/message.ts';
import type { LogRanges } from '../../core/records/records.ts';
import type { RecentMessages } from './recent-messages.ts';
import { entriesBefore, startAfter, topicAmong, walkUnsettled } from './topic-walk.ts';

/**
 * The most messages that are searched, backwards, for the group's previous message in the same log. A longer search
 * would cost more than the one range that it saves: see `MessagePosition.from`.
 */
const maxLookBack = 4_096;

/** Returns all copies of a message, as `Views.copiesOfEntry` does. Throws `DataCorruption`. */
export type CopyReader = (entry: LocalEntry) => readonly LocalEntry[];

/**
 * Reads messages for the work queues from the topics' postings, so that other topics in the same logs cost nothing. New
 * messages of groups that have read everything else come from memory.
 */
export class MessagePositions implements MessageReader {
  readonly #reader: KeyValueReader;
  readonly #entry: EntryReader;
  readonly #recent: RecentMessages;
  readonly #onCorruption: (corruption: DataCorruption) => void;
  readonly #copies: CopyReader;
  /**
   * Whether the store had any hidden copy at the start of this read. Most stores have none, and need no search for
   * copies.
   */
  #hasCopies = false;

  constructor(
    reader: KeyValueReader,
    entry: EntryReader,
    recent: RecentMessages,
    onCorruption: (corruption: DataCorruption) => void,
    copies: CopyReader,
  ) {
    this.#copies = copies;
    this.#onCorruption = onCorruption;
    this.#reader = reader;
    this.#entry = entry;
    this.#recent = recent;
  }

  read(
    ...[topics, after, limit, settledUntil, filter]: Parameters<MessageReader['read']>
  ): ReturnType<MessageReader['read']> {
    this.#hasCopies = hasHidden(this.#reader);
    const recent = this.#readRecent(topics, after, filter);
    if (recent !== undefined) return recent;
    const sizes = new Map(readHeads(this.#reader).map(({ head }) => [head.origin, head.size]));
    const isUnread = ({ origin, seq }: LogPosition): boolean => seq >= (after.get(origin) ?? 0);
    const start = startAfter(this.#reader, after);
    const positions: MessagePosition[] = [];
    if (start === undefined) return { positions, reached: after };
    /** For each log, the entry after the last message of the topics. */
    const next = new Map<string, number>();
    for (const message of walkUnsettled(this.#reader, topics, start, settledUntil, next)) {
      if (!isUnread(message)) continue;
      if (positions.length === limit) return { positions, reached: this.#reached(after, positions, message) };
      const position = this.#positionOf(topics, message, next.get(message.origin), filter);
      if (position !== undefined) positions.push(position);
    }
    this.#recent.follow(topics, sizes, next);
    return { positions, reached: sizes };
  }

  /** Another release may have accepted an expression that this one cannot read. Such a message is delivered once. */
  nextRunMs(repetition: Repetition, afterMs: number): number {
    try {
      return nextRunMs(repetition, afterMs);
    } catch {
      return Number.POSITIVE_INFINITY;
    }
  }

  before(wallMs: number): Vector {
    const hlc = packHlc(wallMs, 0);
    const heads = readHeads(this.#reader).map(({ head }) => head);
    return new Map(heads.map(({ origin, size }) => [origin, entriesBefore(this.#reader, origin, size, hlc)]));
  }

  find(topics: readonly string[], { origin, seq }: LogPosition, filter?: MessageFilter): MessagePosition | undefined {
    const segment = orCorrupted(() => clockCheckedSegmentAt(this.#reader, origin, seq), this.#onCorruption);
    if (segment === 'damaged') return corruptedAt({ origin, seq, hlc: 0n }, seq);
    if (segment === undefined) return undefined;
    const { firstSeq } = segment;
    const message = { hlc: segmentFirstHlc(segment) + BigInt(seq - firstSeq), origin, seq, firstSeq };
    this.#hasCopies = hasHidden(this.#reader);
    const isOfTopics = topicAmong(this.#reader, topics, message) !== undefined || this.#isHiddenCopy(topics, message);
    return isOfTopics ? this.#positionOf(topics, message, undefined, filter) : undefined;
  }

  hiddenIn(logs: readonly LogRanges[]): LogPosition[] {
    return logs.flatMap(({ origin, ranges }) =>
      hiddenBetween(this.#reader, origin, ranges[0]?.[0] ?? 0, ranges.at(-1)?.[1] ?? 0)
        .filter((seq) => ranges.some(([from, end]) => from <= seq && seq < end))
        .map((seq) => ({ origin, seq })),
    );
  }

  /** Whether a message is hidden by another message of its topic, which is among `topics`. */
  #isHiddenCopy(topics: readonly string[], { origin, firstSeq, seq }: PostedMessage): boolean {
    if (!isHidden(this.#reader, { origin, seq })) return false;
    const entry = unlessCorrupted(() => this.#entry(origin, firstSeq, seq), this.#onCorruption);
    return entry !== undefined && topics.includes(entry.topic) && this.#otherCopiesOf(entry).length > 0;
  }

  /** A copy that is corrupted is left out, so the job may run twice, but is never skipped. */
  #otherCopiesOf(entry: LocalEntry): readonly LocalEntry[] {
    const all = this.#hasCopies ? unlessCorrupted(() => this.#copies(entry), this.#onCorruption) : undefined;
    return all?.filter((copy) => compareMessages(copy, entry) !== 0) ?? [];
  }

  #readRecent(
    topics: readonly string[],
    after: Vector,
    filter: MessageFilter | undefined,
  ): ReturnType<MessageReader['read']> | undefined {
    const recent = this.#recent.since(topics, after);
    if (recent === undefined) return undefined;
    const { messages, reached, next } = recent;
    const positions: MessagePosition[] = [];
    for (const entry of messages.map((message) => message.entry).sort(compareMessages)) {
      const { origin, seq } = entry;
      // The last read from the disk may have found messages whose commit was reported only later.
      const isKnown = seq < (after.get(origin) ?? 0);
      if (isKnown || (this.#hasCopies && isHidden(this.#reader, entry))) {
        this.#recent.take(topics, entry);
        continue;
      }
      const position = this.#withCopies(topics, entry, next.get(origin) ?? this.#afterPrevious(topics, entry), filter);
      next.set(origin, seq + 1);
      positions.push(position);
      // A scheduled message may wait for long, and a skipped message is never delivered, so neither stays in memory.
      if (position.deliverAtMs > 0 || position.isSkipped === true) this.#recent.take(topics, position);
    }
    return { positions, reached };
  }

  /** `from` is undefined if the previous message in the same log is not known. */
  #positionOf(
    topics: readonly string[],
    message: PostedMessage,
    from: number | undefined,
    filter: MessageFilter | undefined,
  ): MessagePosition | undefined {
    const { origin, seq, firstSeq } = message;
    const entry = orCorrupted(() => this.#entry(origin, firstSeq, seq), this.#onCorruption);
    if (entry === undefined) return undefined;
    const first = from ?? this.#afterPrevious(topics, message);
    return entry === 'damaged' ? corruptedAt(message, first) : this.#withCopies(topics, entry, first, filter);
  }

  #withCopies(
    topics: readonly string[],
    entry: LocalEntry,
    from: number,
    filter: MessageFilter | undefined,
  ): MessagePosition {
    const position = this.#describe(entry, from, filter);
    const copies = this.#otherCopiesOf(entry).map((copy) =>
      this.#describe(copy, this.#afterPrevious(topics, copy), filter),
    );
    return copies.length === 0 ? position : { ...position, copies };
  }

  #describe(entry: LocalEntry, from: number, filter: MessageFilter | undefined): MessagePosition {
    const { origin, seq, hlc, headers } = entry;
    const isSkipped = isSkippedBy(filter, entry);
    if (Object.keys(headers).length === 0) {
      return {
        origin,
        seq,
        hlc,
        key: entry.key,
        priority: 1,
        deliverAtMs: 0,
        repetition: undefined,
        onlyGroup: undefined,
        isSkipped,
        from,
      };
    }
    const { priority, deliverAtMs: fromMs } = deliveryOf(headers, hlcMs(hlc));
    const repetition = repetitionOf(headers);
    const firstMs = repetition && this.nextRunMs(repetition, Math.max(fromMs, hlcMs(hlc)));
    const deliverAtMs = firstMs === undefined || !Number.isFinite(firstMs) ? fromMs : firstMs;
    return {
      origin,
      seq,
      hlc,
      key: jobKeyOf(entry),
      priority,
      deliverAtMs,
      repetition:
        repetition && entry.key !== undefined ? { ...repetition, series: `${entry.topic}\0${entry.key}` } : repetition,
      onlyGroup: onlyGroupOf(headers),
      isSkipped,
      from,
      ...(asksForResult(headers) && { keepsResult: true }),
    };
  }

  /**
   * Returns a vector that covers every message before the last argument, which is the first message that was not
   * returned. The vector need not cover all entries of other topics before that message.
   */
  #reached(after: Vector, positions: readonly MessagePosition[], { hlc }: PostedMessage): Vector {
    const reached = new Map(after);
    const advance = (origin: string, size: number): void => {
      if (size > (reached.get(origin) ?? 0)) reached.set(origin, size);
    };
    for (const { origin, seq } of positions) advance(origin, seq + 1);
    // Otherwise the next read would start at the oldest unread entry of a log without messages of the group.
    for (const { head } of readHeads(this.#reader)) {
      if ((reached.get(head.origin) ?? 0) >= head.size) continue;
      advance(head.origin, entriesBefore(this.#reader, head.origin, head.size, hlc));
    }
    return reached;
  }

  /** Returns the first entry after the previous message of the topics in the same log. */
  #afterPrevious(topics: readonly string[], { origin, seq, hlc }: OrderPosition): number {
    let looked = 0;
    let first = 0;
    for (const topic of topics) {
      for (const message of walkBackward(this.#reader, topic, { hlc, origin, seq })) {
        if (message.origin === origin) {
          first = Math.max(first, message.seq + 1);
          break;
        }
        if (++looked < maxLookBack) continue;
        // The search gives up here. It has shown that the log has no message of the topic after this clock value.
        const next = entriesBefore(this.#reader, origin, seq, message.hlc + 1n);
        // If the entry at `next` is corrupted, it may be older than that clock value, and may be a message of the
        // topic.
        const isCertain = unlessCorrupted(() => clockCheckedSegmentAt(this.#reader, origin, next)) !== undefined;
        first = Math.max(first, isCertain ? next : seq);
        break;
      }
    }
    return first;
  }
}

function corruptedAt({ origin, seq, hlc }: OrderPosition, from: number): MessagePosition {
  return { origin, seq, hlc, key: undefined, priority: 1, deliverAtMs: 0, from, isCorrupted: true };
}
