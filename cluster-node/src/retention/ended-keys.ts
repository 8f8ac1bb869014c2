import { successor } from '../store/keys.ts';
import { allNewest, decodeRecord, type KeyedRecord, newestIn, olderOf } from '../views/state-records.ts';
import { DueEntries } from './due-entries.ts';
import { type GracePeriod, hasOutlived } from './grace-period.ts';
import type { RetentionRules } from './rules.ts';
import type { Slice } from './slice.ts';
import type { Sweep } from './sweeper.ts';

/**
 * Erases tombstones, the messages that delete a key, once no older message of the key is left. This applies to topics
 * that keep only the newest message per key. A tombstone's grace period begins at the age at which replaced messages
 * are erased. Until then, a retry of the deletion has to find its idempotency key, and other nodes still have older
 * messages of the key.
 */
export function endedKeys(rules: RetentionRules, grace: GracePeriod): Sweep<Uint8Array> {
  /** Adds what is due, and stops at a topic that keeps replaced messages. Returns where to continue. */
  function collect(slice: Slice, due: DueEntries, from: Uint8Array, nowMs: number): Uint8Array | undefined {
    for (const [key, value] of slice.batch.range('meta', { ...allNewest, from })) {
      slice.spend(value.length);
      const found = slice.unlessCorrupted(() => decodeRecord(key, value));
      if (found?.kind === 'newest') {
        const ageSeconds = rules.replacedAgeOf(found.key.topic);
        if (ageSeconds === undefined) return newestIn(found.key.topic).to;
        const isOldEnd = found.message.endsKey && hasOutlived(grace, found.message, nowMs - ageSeconds * 1_000);
        if (isOldEnd) slice.unlessCorrupted(() => addUnlessNeeded(slice, due, found));
      }
      if (slice.isFull) return successor(key);
    }
    return undefined;
  }

  return {
    name: 'deletions of keys',
    everyMs: 300_000,
    step(slice, from, nowMs) {
      if (slice.hasQuarantine) return undefined;
      const due = new DueEntries(slice);
      let next: Uint8Array | undefined = from ?? allNewest.from;
      while (next !== undefined && !slice.isFull) next = collect(slice, due, next, nowMs);
      due.erase();
      return next;
    },
  };
}

function addUnlessNeeded(slice: Slice, due: DueEntries, { key, message }: KeyedRecord): void {
  const [older] = slice.batch.range('meta', olderOf(key));
  if (older !== undefined || slice.isNeeded(key.topic, message)) return;
  const entry = slice.entryAt(message);
  // The stored entry has to confirm that it deletes the key. Otherwise one wrong bit in the view would erase a current
  // value.
  if (entry?.body?.length !== 0) return;
  // The tombstone's hidden duplicates are erased too. Otherwise a duplicate would be shown.
  for (const one of [message, ...slice.duplicatesOf(entry)]) due.add(one);
}
