/** A *hole* is an entry of which this node has only the hash. */
import type { Segment } from '../../log/segment.ts';
import type { Batch } from '../batch.ts';
import { HoleNotes } from './hole-notes.ts';

/**
 * A hole is *unchecked* if it may come from a mistake, until the other members have confirmed that they do not keep the
 * message either. The node neither prunes such a hole, nor counts it as a vote.
 */
export const uncheckedHoles = new HoleNotes('holes');

/**
 * An unchecked hole is also *doubted* until one other member has vouched that its message is rightly gone. Meanwhile,
 * the node decides nothing for the cluster. Vouching is quicker than the whole check, which waits for absent members.
 * Holes from earlier rules that most members had are not doubted, or a rolling change would leave no node to decide.
 */
export const doubtedHoles = new HoleNotes('doubts');

/** Notes a segment whose holes may come from a mistake of the node that it was copied from. */
export function noteHoles(batch: Batch, segment: Segment): void {
  uncheckedHoles.add(batch, segment);
  doubtedHoles.add(batch, segment);
}

/** Notes that this node may have erased any message by mistake. */
export function uncheckAllHoles(batch: Batch): void {
  uncheckedHoles.addAll(batch);
  doubtedHoles.addAll(batch);
}
