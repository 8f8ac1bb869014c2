import { hlcMs } from '@grapevine/shared/log/hlc.ts';
import type { LocalEntry } from '../../replication/wire/archived-record.ts';
import type { Segment } from '../../replication/wire/segment.ts';
import { readHeads } from '../store/head-record.ts';
import { seqOfKey, seqsFrom } from '../store/keys.ts';
import { decodeStoredSegment, entryIn } from '../store/stored-log.ts';
import { readAgeCursor, writeAgeCursor } from './progress.ts';
import type { RetentionRules } from './rules.ts';
import type { Slice } from './slice.ts';

/**
 * Continues through the logs from the last position and erases entries that are too old by the rule of their topic. Stops at
 * entries that are not old enough. An origin's clock values ascend with its log, so each segment is checked once for each
 * age. Returns whether more is left to do.
 */
export function eraseByAge(slice: Slice, rules: RetentionRules, nowMs: number): boolean {
  const heads = readHeads(slice.batch);
  for (const maxAgeSeconds of rules.agesSeconds) {
    for (const { head } of heads) {
      const start = readAgeCursor(slice.batch, maxAgeSeconds, head.origin);
      const next = eraseStretch(slice, rules, { origin: head.origin, start, maxAgeSeconds, nowMs });
      if (next !== start) writeAgeCursor(slice.batch, maxAgeSeconds, head.origin, next);
      if (slice.isFull) return true;
    }
  }
  return false;
}

interface Stretch {
  readonly origin: string;
  readonly start: number;
  readonly maxAgeSeconds: number;
  readonly nowMs: number;
}

/** Returns the position to continue from next time: before the first segment with a message that a work queue needs. */
function eraseStretch(slice: Slice, rules: RetentionRules, { origin, start, maxAgeSeconds, nowMs }: Stretch): number {
  const cutoffMs = nowMs - maxAgeSeconds * 1_000;
  let next = start;
  let isHeld = false;
  for (const [key, bytes] of slice.batch.range('segments', seqsFrom(origin, start))) {
    if (slice.isFull) break;
    slice.spend(bytes.length);
    try {
      const segment = decodeStoredSegment(origin, seqOfKey(key), bytes);
      // A segment spans only a few clock ticks. Waiting until its last entry is old enough means that it is rewritten once.
      if (hlcMs(segment.head.hlc) >= cutoffMs) break;
      const due = dueIn(segment, rules, maxAgeSeconds);
      const needed = due.filter(({ topic, seq }) => slice.isNeeded(topic, { origin, seq }));
      slice.unfinished.push(...needed.map(({ topic, seq }) => ({ topic, origin, seq })));
      isHeld ||= needed.length > 0;
      if (due.length > 0 && needed.length === 0) {
        slice.erase(
          segment,
          due.map(({ seq }) => seq),
        );
      }
      if (!isHeld) next = segment.head.size;
    } catch (error) {
      slice.skip(error);
      if (!isHeld) next = seqOfKey(key) + 1;
    }
  }
  return next;
}

function dueIn(segment: Segment, rules: RetentionRules, maxAgeSeconds: number): Pick<LocalEntry, 'topic' | 'seq'>[] {
  const due: LocalEntry[] = [];
  for (let seq = segment.firstSeq; seq < segment.head.size; seq++) {
    const entry = entryIn(segment, seq);
    const rule = entry === undefined ? undefined : rules.of(entry.topic);
    // Of messages with a key, `eraseReplaced` erases those that are not the newest.
    const isKept = rule?.keep !== undefined && entry?.key !== undefined;
    if (entry !== undefined && rule?.maxAgeSeconds === maxAgeSeconds && !isKept) due.push(entry);
  }
  return due;
}
