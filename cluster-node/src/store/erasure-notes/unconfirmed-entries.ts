/** A *hash-only entry* is an entry of which this node has only the hash. */
import type { Segment } from '../../log/segment.ts';
import type { Batch } from '../batch.ts';
import { PendingChecks } from './pending-checks.ts';

/**
 * A hash-only entry is *unconfirmed* if it may come from a mistake, until the other members have confirmed that they do
 * not keep the message either. The node neither prunes such a hash-only entry, nor counts it as a vote.
 */
export const unconfirmedEntries = new PendingChecks('holes');

/**
 * An unconfirmed hash-only entry is also *unverified* until one other member has verified that its message is rightly
 * gone. Meanwhile, the node owns no slots. Verification is quicker than the whole check, which waits for absent
 * members. Hash-only entries from earlier rules that most members had need no verification, or a rolling change would
 * leave no node that may own slots.
 */
export const unverifiedEntries = new PendingChecks('doubts');

/** Marks the hash-only entries of a segment, which may come from a mistake of the node that sent the segment. */
export function markUnverified(batch: Batch, segment: Segment): void {
  unconfirmedEntries.add(batch, segment);
  unverifiedEntries.add(batch, segment);
}

/** Records that this node may have erased any message by mistake. */
export function markAllUnverified(batch: Batch): void {
  unconfirmedEntries.addAll(batch);
  unverifiedEntries.addAll(batch);
}
