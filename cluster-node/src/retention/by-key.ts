import { hlcMs } from '@grapevine/shared/log/hlc.ts';
import type { Segment } from '../log/segment.ts';
import { entryIn } from '../store/stored-log.ts';
import { isHidden } from '../views/duplicates.ts';
import type { PostedMessage } from '../views/postings.ts';
import { allOlder, decodeRecord, keyOfTopic, olderIn, olderKey } from '../views/state-records.ts';
import { isNewestOfKey } from '../views/topic-state.ts';
import { DueEntries } from './due-entries.ts';
import type { RetentionRules } from './rules.ts';
import type { Slice } from './slice.ts';

/**
 * Erases messages that a newer message with the same key has replaced, in topics that keep only the newest message per
 * key. Starts at the record `from` of the topics' states and returns the record to continue from, or undefined at the
 * end.
 *
 * A message that deletes its key (a tombstone) stays like any other newest message. Otherwise a node that was away
 * would return with an older message of the key, and could not learn that the key was deleted. With pruning,
 * `endedKeys` erases the tombstone once every member has it.
 */
export function eraseReplaced(
  slice: Slice,
  rules: RetentionRules,
  from: Uint8Array,
  nowMs: number,
): Uint8Array | undefined {
  const due = new DueEntries(slice);
  let next: Uint8Array | undefined = from;
  while (next !== undefined && !slice.isFull) next = collect(slice, due, rules, next, nowMs);
  due.erase();
  return next;
}

/** Adds what is due in the topic of the first record at or after `from`. Returns where to continue. */
function collect(
  slice: Slice,
  due: DueEntries,
  rules: RetentionRules,
  from: Uint8Array,
  nowMs: number,
): Uint8Array | undefined {
  let topic: string | undefined;
  for (const [key, value] of slice.batch.range('meta', { ...allOlder, from })) {
    slice.spend(value.length);
    const found = slice.unlessCorrupted(() => decodeRecord(key, value));
    if (found?.kind !== 'older') continue;
    const isNext = topic !== undefined && topic !== found.key.topic;
    if (isNext || slice.isFull) return key.slice();
    topic = found.key.topic;
    const ageSeconds = rules.replacedAgeOf(topic);
    if (ageSeconds === undefined) return olderIn(topic).to;
    if (isDue(found.message, ageSeconds, nowMs) && !due.has(found.message))
      addSegment(slice, due, rules, found.message, nowMs);
  }
  return undefined;
}

/** Adds everything that is due in the segment with `message`, because erasing rewrites the whole segment. */
function addSegment(slice: Slice, due: DueEntries, rules: RetentionRules, message: PostedMessage, nowMs: number): void {
  const segment = due.segmentOf(message);
  if (segment === undefined) return;
  slice.unlessCorrupted(() => {
    for (const one of replacedIn(slice, rules, segment, nowMs)) due.add(one);
  });
}

function* replacedIn(slice: Slice, rules: RetentionRules, segment: Segment, nowMs: number): Generator<PostedMessage> {
  const { firstSeq } = segment;
  for (let seq = firstSeq; seq < segment.head.size; seq++) {
    const entry = entryIn(segment, seq);
    if (entry?.key === undefined || isHidden(slice.batch, entry)) continue;
    const ageSeconds = rules.replacedAgeOf(entry.topic);
    if (ageSeconds === undefined || !isDue(entry, ageSeconds, nowMs) || isNewestOfKey(slice.batch, entry)) continue;
    // The view must also list the message as replaced. Otherwise one wrong bit could erase a current value.
    if (slice.batch.get('meta', olderKey(keyOfTopic(entry.topic, entry.key), entry)) === undefined) continue;
    // A message that a work queue still needs stays for now. The next search finds it again.
    if (slice.isNeeded(entry.topic, entry)) continue;
    yield { ...entry, firstSeq };
    // The message's hidden duplicates are erased too. Otherwise a duplicate would be shown, and could become the newest
    // message of the key.
    yield* slice.duplicatesOf(entry);
  }
}

function isDue({ hlc }: { readonly hlc: bigint }, ageSeconds: number, nowMs: number): boolean {
  return hlcMs(hlc) < nowMs - ageSeconds * 1_000;
}
