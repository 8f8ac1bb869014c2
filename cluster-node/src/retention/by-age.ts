import { hlcMs } from '@grapevine/shared/log/hlc.ts';
import type { LocalEntry } from '../log/archived-record.ts';
import type { Segment } from '../log/segment.ts';
import { readHeads } from '../store/head-record.ts';
import { seqKey, seqOfKey, seqsFrom } from '../store/keys.ts';
import { decodeStoredSegment, entriesLeftIn, withCheckedClock } from '../store/stored-log.ts';
import {
  forgetPostponed,
  type Postponed,
  postpone,
  postponedAfter,
  readAgeCursor,
  writeAgeCursor,
} from './progress.ts';
import type { RetentionRules } from './rules.ts';
import type { Slice } from './slice.ts';
import type { UnfinishedMessage } from './unfinished-work.ts';

/** Time until a corrupted segment is tried again, in milliseconds. Each attempt reports the corruption. */
const corruptedRetryMs = 60_000;

/** What decides whether a message has expired. */
export interface Expiry {
  readonly rules: RetentionRules;
  readonly nowMs: number;
}

/**
 * Continues through the logs from the last position and erases entries that are too old by the rule of their topic.
 * Stops at entries that are not old enough. An origin's clock values ascend with its log, so each segment is checked
 * once for each age. A segment whose entries cannot be erased yet is postponed, and does not hold up other segments.
 * Returns whether more is left to do.
 */
export function eraseByAge(slice: Slice, expiry: Expiry): boolean {
  const heads = readHeads(slice.batch);
  for (const maxAgeSeconds of expiry.rules.agesSeconds) {
    for (const { head } of heads) {
      eraseInLog(slice, expiry, head.origin, maxAgeSeconds);
      if (slice.isFull) return true;
    }
  }
  return false;
}

/**
 * Retries the postponed segments that come after `after`. Their messages that a work queue needs are added to
 * `slice.unfinished`. Returns where to continue, or undefined at the end.
 */
export function erasePostponed(slice: Slice, expiry: Expiry, after: Postponed | undefined): Postponed | undefined {
  for (const postponed of postponedAfter(slice.batch, after)) {
    const { origin, firstSeq, untilMs } = postponed;
    const isDue = untilMs <= expiry.nowMs;
    const bytes = isDue ? slice.batch.get('segments', seqKey(origin, firstSeq)) : undefined;
    slice.spend(bytes?.length ?? 0);
    // A missing segment is taken off the list too, because its repair postpones it again.
    if (isDue && (bytes === undefined || retry(slice, expiry, postponed, bytes))) {
      forgetPostponed(slice.batch, postponed);
    }
    if (slice.isFull) return postponed;
  }
  return undefined;
}

function eraseInLog(slice: Slice, expiry: Expiry, origin: string, maxAgeSeconds: number): void {
  const start = readAgeCursor(slice.batch, maxAgeSeconds, origin);
  let next = start;
  for (const [key, bytes] of slice.batch.range('segments', seqsFrom(origin, start))) {
    if (slice.isFull) break;
    const position = { origin, firstSeq: seqOfKey(key) };
    try {
      const segment = decodeStoredSegment(origin, position.firstSeq, bytes);
      // A segment that is too young is not charged to the slice. Otherwise a large segment would fill every slice, and
      // the logs after it would never get their turn.
      if (!isOlder(segment, maxAgeSeconds, expiry)) break;
      if (eraseExpired(slice, expiry, segment).length > 0) postpone(slice.batch, { ...position, untilMs: 0 });
      next = segment.head.size;
    } catch (error) {
      skipCorrupted(slice, expiry, position, error);
      next = position.firstSeq + 1;
    }
    slice.spend(bytes.length);
  }
  if (next !== start) writeAgeCursor(slice.batch, maxAgeSeconds, origin, next);
}

/** Returns whether the segment needs no other attempt. */
function retry(slice: Slice, expiry: Expiry, position: Postponed, bytes: Uint8Array): boolean {
  try {
    const segment = decodeStoredSegment(position.origin, position.firstSeq, bytes);
    const needed = eraseExpired(slice, expiry, segment);
    slice.unfinished.push(...needed);
    if (needed.length > 0) return false;
    const untilMs = skippedExpiryMs(slice, expiry, segment);
    if (untilMs !== undefined) postpone(slice.batch, { ...position, untilMs });
    return untilMs === undefined;
  } catch (error) {
    skipCorrupted(slice, expiry, position, error);
    return false;
  }
}

/**
 * Returns when a postponed segment has to be checked again; undefined if never. While the segment was corrupted,
 * `eraseInLog` may have skipped it for ages that it has not reached yet, and will not come back to it. The result is
 * the time at which the segment reaches the lowest of those ages.
 */
function skippedExpiryMs({ batch }: Slice, expiry: Expiry, segment: Segment): number | undefined {
  const skipped = expiry.rules.agesSeconds.filter(
    (age) => !isOlder(segment, age, expiry) && readAgeCursor(batch, age, segment.origin) > segment.firstSeq,
  );
  return skipped.length === 0 ? undefined : hlcMs(segment.head.hlc) + Math.min(...skipped) * 1_000 + 1;
}

function skipCorrupted(slice: Slice, { nowMs }: Expiry, position: Omit<Postponed, 'untilMs'>, error: unknown): void {
  slice.skip(error);
  postpone(slice.batch, { ...position, untilMs: nowMs + corruptedRetryMs });
}

/**
 * Erases the expired entries of a segment, except entries that have to stay for unsettled jobs. Returns these jobs.
 * Throws `DataCorruption`.
 */
function eraseExpired(slice: Slice, expiry: Expiry, segment: Segment): UnfinishedMessage[] {
  const needed: UnfinishedMessage[] = [];
  const due: number[] = [];
  for (const entry of entriesLeftIn(segment)) {
    if (!hasExpired(entry, segment, expiry)) continue;
    const jobs = slice.unfinishedFor(entry, () => entry);
    needed.push(...jobs);
    if (jobs.length === 0) due.push(entry.seq);
  }
  // A corrupted timestamp in the segment's head must not turn jobs into dead letters, so check it here. Erasing needs
  // no such check, because it notices a wrong timestamp in the postings.
  if (needed.length > 0) withCheckedClock(segment);
  if (due.length > 0) slice.eraseOrThrow(segment, due);
  return needed;
}

/** Whether an entry of `segment` is too old by the rule of its topic. */
export function hasExpired({ topic, key }: LocalEntry, segment: Segment, expiry: Expiry): boolean {
  const { maxAgeSeconds, keep } = expiry.rules.of(topic) ?? {};
  // Under a rule with `keep`, messages with a key are left to `eraseReplaced`, which keeps the newest message per key.
  const isKept = keep !== undefined && key !== undefined;
  return maxAgeSeconds !== undefined && !isKept && isOlder(segment, maxAgeSeconds, expiry);
}

/**
 * Whether the last entry of a segment is older than `ageSeconds`. A segment spans only a few clock ticks, so waiting
 * for its last entry costs little, and the segment is rewritten only once.
 */
function isOlder({ head }: Segment, ageSeconds: number, { nowMs }: Expiry): boolean {
  return hlcMs(head.hlc) < nowMs - ageSeconds * 1_000;
}
