import type { FoundEntry } from '../store/stored-log.ts';

/**
 * Updates the views for new segments. All functions read and change the same `Batch` that stores the segment, so the
 * views always match the logs.
 */

import { hashAt } from '@grapevine/shared/merkle/tree-hash.ts';
import type { LocalEntry } from '../log/archived-record.ts';
import { entryLength } from '../log/segment.ts';
import type { Batch } from '../store/batch.ts';
import { unlessCorrupted } from '../store/corruption.ts';
import { hashOfKey, type Indexes } from '../store/indexes/indexes.ts';
import { seqKey } from '../store/keys.ts';
import type { CheckedSegment } from '../store/log-store.ts';
import { carriersOf, firstOf, isHidden } from './duplicates.ts';
import { noteUnseen } from './erasure/horizons.ts';
import { compareMessages } from './postings.ts';
import {
  addPosting,
  addToPosting,
  isPosted,
  type Posting,
  postingOf,
  postingOfOne,
  postingPositionOf,
  postingPositionOfOne,
  removeFromPosting,
} from './topic-postings.ts';
import { addToState, removeFromState } from './topic-state.ts';

/**
 * Adds a segment to the views. Its bytes, tree nodes and head must already be in `batch`, and `indexes` must have
 * reserved space for it.
 */
export function projectSegment(batch: Batch, indexes: Indexes, checked: CheckedSegment, ordinal: number): void {
  const { segment, entries, leafHashes } = checked;
  noteUnseen(batch, segment);
  const postings = new Map<string, Posting>();
  entries.forEach((entry, i) => {
    const id = hashAt(leafHashes, i);
    indexes.ids.add(id, { ordinal, seq: segment.firstSeq + i });
    if (entry === undefined || !showEntry(batch, indexes, entry, ordinal)) return;
    postingOf(postings, entry.topic).add(i, id, entryLength(segment, entry.seq));
    addToState(batch, entry, segment.firstSeq);
  });
  const position = postingPositionOf(segment);
  for (const [topic, posting] of postings) addPosting(batch, topic, position, posting);
}

/** Decides whether a new entry is visible. Hides the entry that owned its idempotency key before, if any. */
function showEntry(batch: Batch, indexes: Indexes, entry: LocalEntry, ordinal: number): boolean {
  const { author, idempotencyKey, origin, seq } = entry;
  if (idempotencyKey === undefined) return true;
  // If the first message with the key cannot be read now, its duplicate stays visible until the repair: see
  // `settleDuplicates`. If the index cannot be read, the scrub hides the duplicate later.
  const carriers =
    unlessCorrupted(() => [...carriersOf(batch, indexes, author, idempotencyKey, () => undefined)]) ?? [];
  // After a fork, the index can have a record of the rejected branch that leads to this very entry.
  const owner = firstOf(carriers.filter((carrier) => compareMessages(carrier.entry, entry) !== 0));
  indexes.keys.add(hashOfKey(author, idempotencyKey), { ordinal, seq });
  if (owner === undefined) return true;
  if (compareMessages(owner.entry, entry) < 0) {
    batch.put('hidden', seqKey(origin, seq), hiddenMark);
    return false;
  }
  if (!isHidden(batch, owner.entry)) hide(batch, owner);
  return true;
}

/**
 * Updates the views for a stored segment whose entries, or some of them, have come back from a peer. The segment must
 * be in the log of the origin with this `ordinal`.
 */
export function projectReturned(
  batch: Batch,
  indexes: Indexes,
  returned: Pick<CheckedSegment, 'segment' | 'entries'>,
  ordinal: number,
): void {
  indexes.reserve(batch, returned.entries.length);
  showReturned(batch, returned);
  const entries = returned.entries.filter((entry) => entry !== undefined);
  // After a restart, the indexes read only entries newer than their last flush. These entries may be older.
  if (settleDuplicates(batch, indexes, entries, ordinal) > 0) indexes.flush(batch);
}

/**
 * Checks again which messages own the idempotency keys of `entries`, after these entries could not be read for a while.
 * Shows and hides messages accordingly. The entries must be in the log of the origin with this `ordinal`. Returns how
 * many keys had to be added to the index.
 */
function settleDuplicates(batch: Batch, indexes: Indexes, entries: Iterable<LocalEntry>, ordinal: number): number {
  let added = 0;
  for (const { author, idempotencyKey, seq } of entries) {
    if (idempotencyKey === undefined) continue;
    const hash = hashOfKey(author, idempotencyKey);
    const isIndexed = indexes.keys
      .find(batch, hash)
      .some((position) => position.ordinal === ordinal && position.seq === seq);
    if (!isIndexed) {
      indexes.keys.add(hash, { ordinal, seq });
      added += 1;
    }
    settleKey(batch, indexes, author, idempotencyKey);
  }
  return added;
}

/**
 * Shows entries of a stored segment that are neither visible nor hidden: retention had erased them here, and a peer's
 * copy of the segment brought them back. Entries with idempotency keys are left to `settleDuplicates`.
 */
export function showReturned(batch: Batch, { segment, entries }: Pick<CheckedSegment, 'segment' | 'entries'>): void {
  const position = postingPositionOf(segment);
  entries.forEach((entry, record) => {
    if (entry === undefined || isHidden(batch, entry)) return;
    const isShown = isPosted(batch, entry.topic, position, record);
    if (isShown || entry.idempotencyKey === undefined) {
      if (!isShown) addToPosting(batch, entry.topic, position, postingOfOne(batch, { entry, segment }));
      // After a rebuild of the views, the state is missing messages that could not be read.
      addToState(batch, entry, segment.firstSeq);
    } else batch.put('hidden', seqKey(entry.origin, entry.seq), hiddenMark);
  });
}

/**
 * Shows the first message with an idempotency key and hides the other messages with that key. While one of these
 * messages cannot be read, no hidden message is shown, because the unreadable message may be the first.
 */
export function settleKey(batch: Batch, indexes: Indexes, author: string, idempotencyKey: string): void {
  let isComplete = true;
  const onCorruption = (): void => {
    isComplete = false;
  };
  const carriers = [...carriersOf(batch, indexes, author, idempotencyKey, onCorruption)];
  const owner = firstOf(carriers)?.entry;
  for (const carrier of carriers) {
    const isOwner = owner !== undefined && compareMessages(carrier.entry, owner) === 0;
    const wasHidden = isHidden(batch, carrier.entry);
    if (!isOwner && !wasHidden) hide(batch, carrier);
    if (isOwner && wasHidden && isComplete) show(batch, carrier);
  }
}

/** The value of a record in the table `hidden`. */
export const hiddenMark = new Uint8Array(0);

function hide(batch: Batch, found: FoundEntry): void {
  const { entry } = found;
  batch.put('hidden', seqKey(entry.origin, entry.seq), hiddenMark);
  // Missing and corrupted records must not block new messages. The scrub corrects them.
  unlessCorrupted(() => removeFromPosting(batch, entry.topic, postingPositionOfOne(found), postingOfOne(batch, found)));
  unlessCorrupted(() => removeFromState(batch, entry));
}

function show(batch: Batch, found: FoundEntry): void {
  const { entry, segment } = found;
  batch.delete('hidden', seqKey(entry.origin, entry.seq));
  addToPosting(batch, entry.topic, postingPositionOfOne(found), postingOfOne(batch, found));
  addToState(batch, entry, segment.firstSeq);
}
