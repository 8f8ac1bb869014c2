import type { Vector } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import type { LogPosition } from '../../../log/log-position.ts';
import { isPrunedRange, type Segment, segmentFirstHlc } from '../../../log/segment.ts';
import { unlessCorrupted } from '../../../store/corruption.ts';
import { readHeads } from '../../../store/head-record.ts';
import type { KeyValueReader } from '../../../store/key-value.ts';
import { postingKey, seqOfKey, seqsFrom } from '../../../store/keys.ts';
import { clockCheckedSegmentAt, decodeStoredSegment, segmentAt, withCheckedClock } from '../../../store/stored-log.ts';
import {
  compareMessages,
  type OrderPosition,
  type PostedMessage,
  postedRecords,
  walkForward,
} from '../../../views/postings.ts';

/** After this many settled messages in a row, it is faster to look for the next message that is not settled. */
const maxSettled = 512;

/**
 * Returns the sequence number of the first entry of a log, at or after a position, that a group may not have settled.
 */
export type SettledUntil = (position: LogPosition) => number;

/**
 * Like `walkTopics`, without the messages that are settled. Skips long ranges of them, such as those after a job that
 * waits for a year. `next` gets the entry after the previous message of each log, settled or not; `next` has no entry
 * for the logs for which that is not known.
 */
export function* walkUnsettled(
  reader: KeyValueReader,
  topics: readonly string[],
  after: OrderPosition,
  settledUntil: SettledUntil,
  next = new Map<string, number>(),
): Generator<PostedMessage> {
  for (let start: OrderPosition | undefined = after; start !== undefined;) {
    let settled = 0;
    let last: PostedMessage | undefined;
    for (const message of walkTopics(reader, topics, start)) {
      if (settledUntil(message) === message.seq) {
        settled = 0;
        yield message;
      } else if (++settled === maxSettled) {
        last = message;
        next.clear();
        break;
      }
      next.set(message.origin, message.seq + 1);
    }
    start = last && nextUnsettled(reader, last, settledUntil);
  }
}

/**
 * Returns a position after `last` and before all later messages that are not settled; undefined if all later messages
 * are settled.
 */
function nextUnsettled(
  reader: KeyValueReader,
  last: PostedMessage,
  settledUntil: SettledUntil,
): OrderPosition | undefined {
  const heads = readHeads(reader).map(({ head }) => head);
  const settled = heads.map(({ origin, size }): [string, number] => {
    return [origin, settledUntil({ origin, seq: entriesBefore(reader, origin, size, last.hlc) })];
  });
  const start = startAfter(reader, new Map(settled));
  return start !== undefined && start.hlc <= last.hlc ? last : start;
}

/** The messages of all these topics after a position, in topic order. */
function* walkTopics(
  reader: KeyValueReader,
  topics: readonly string[],
  after: OrderPosition,
): Generator<PostedMessage> {
  const walks = topics.map((topic) => walkForward(reader, topic, after));
  const heads = walks.map((walk) => walk.next().value ?? undefined);
  for (;;) {
    let first: number | undefined;
    for (const [i, message] of heads.entries()) {
      const earliest = first === undefined ? undefined : heads[first];
      if (message === undefined) continue;
      if (earliest === undefined || compareMessages(message, earliest) < 0) first = i;
    }
    const message = first === undefined ? undefined : heads[first];
    if (first === undefined || message === undefined) return;
    yield message;
    heads[first] = walks[first]?.next().value ?? undefined;
  }
}

/** Returns which of these topics has a message. This works even while the message's segment is corrupted. */
export function topicAmong(
  reader: KeyValueReader,
  topics: readonly string[],
  { hlc, origin, seq, firstSeq }: PostedMessage,
): string | undefined {
  const segment = { hlc: hlc - BigInt(seq - firstSeq), origin, firstSeq };
  return topics.find((topic) => {
    const posting = reader.get('postings', postingKey(topic, segment));
    return posting !== undefined && postedRecords(posting).includes(seq - firstSeq);
  });
}

/**
 * A position before all entries that a vector does not cover; undefined if it covers everything. Clock values ascend
 * within a log.
 */
export function startAfter(reader: KeyValueReader, covered: Vector): OrderPosition | undefined {
  let start: bigint | undefined;
  for (const { head } of readHeads(reader)) {
    const { origin, size } = head;
    const seq = covered.get(origin) ?? 0;
    if (seq >= size) continue;
    const segment = unlessCorrupted(() => clockCheckedSegmentAt(reader, origin, seq));
    // Without the segment, the search starts earlier than necessary.
    const hlc = segment === undefined ? 0n : segmentFirstHlc(segment) + BigInt(seq - segment.firstSeq);
    if (start === undefined || hlc < start) start = hlc;
  }
  return start === undefined ? undefined : { hlc: start, origin: '', seq: 0 };
}

/**
 * Returns how many entries of a log come before a clock value, considering only the first `size`. Corrupted entries
 * count only if a later, readable entry comes before that value too.
 */
export function entriesBefore(reader: KeyValueReader, origin: string, size: number, hlc: bigint): number {
  // Checking a segment's clock value can require verifying a signature. So search without these checks first, and check
  // only the two segments around the result. If both are sound, the result is right. Otherwise search again with
  // checks.
  const count = searchByClock((seq) => readableFrom(reader, origin, seq, checkedIfPrunedRange), size, hlc);
  const around = [count - 1, count].filter((seq) => seq >= 0 && seq < size);
  if (around.every((seq) => unlessCorrupted(() => clockCheckedSegmentAt(reader, origin, seq)) !== undefined))
    return count;
  return searchByClock((seq) => readableFrom(reader, origin, seq, withCheckedClock), size, hlc);
}

/** Only its signature confirms the size of a pruned range, by which a search jumps. */
function checkedIfPrunedRange(segment: Segment): Segment {
  return isPrunedRange(segment) ? withCheckedClock(segment) : segment;
}

function searchByClock(segmentFrom: (seq: number) => Segment | undefined, size: number, hlc: bigint): number {
  let low = 0;
  let high = size;
  while (low < high) {
    const seq = Math.floor((low + high) / 2);
    const segment = segmentFrom(seq);
    if (segment === undefined || segmentFirstHlc(segment) >= hlc) high = Math.min(seq, segment?.firstSeq ?? seq);
    else if (segment.head.hlc < hlc) low = segment.head.size;
    else return Math.min(size, segment.firstSeq + Number(hlc - segmentFirstHlc(segment)));
  }
  return Math.min(size, low);
}

/** Returns the segment with entry `seq` or, if that is corrupted, the next segment that can be read. */
function readableFrom(
  reader: KeyValueReader,
  origin: string,
  seq: number,
  checked: (segment: Segment) => Segment,
): Segment | undefined {
  const stored = unlessCorrupted(() => segmentAt(reader, origin, seq));
  const own = stored && unlessCorrupted(() => checked(stored));
  if (own !== undefined) return own;
  for (const [key, bytes] of reader.range('segments', seqsFrom(origin, seq))) {
    const next = unlessCorrupted(() => checked(decodeStoredSegment(origin, seqOfKey(key), bytes)));
    if (next !== undefined) return next;
  }
  return undefined;
}
