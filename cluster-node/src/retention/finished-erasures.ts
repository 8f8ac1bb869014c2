import { erasuresTopic } from '@grapevine/shared/log/internal-topics.ts';
import type { LocalEntry } from '../log/archived-record.ts';
import { repetitionsIn } from '../views/erasure/ended-repetitions.ts';
import { erasedKeysIn } from '../views/erasure/erased-keys.ts';
import { includesAuthor, type Versions, versionsIn } from '../views/erasure/erased-versions.ts';
import { erasedBy } from '../views/erasure/requested-erasures.ts';
import { resultPositions } from '../views/records/job-results.ts';
import { walkKey } from '../views/topic-state.ts';
import { type GracePeriod, hasOutlived } from './grace-period.ts';
import type { ExpiringRecords } from './record-eraser.ts';
import type { Slice } from './slice.ts';

/**
 * The most earlier messages of a key that are read to check one erasure of versions; commits wait meanwhile. If the key
 * has more earlier messages, even if all are by other authors, the record of the erasure stays.
 */
const maxOthers = 100;

/**
 * The records of erasures that are no longer needed, because no message that they erase is on this node or can still
 * arrive.
 */
export function finishedErasures(grace: GracePeriod): ExpiringRecords {
  return {
    name: 'records of erasures',
    topic: erasuresTopic,
    everyMs: 300_000,
    minAgeMs: grace.ms,
    isObsolete: (entry, nowMs, slice) =>
      hasOutlived(grace, entry, nowMs) && !slice.hasQuarantine && isFinished(slice, entry),
  };
}

/** Whether everything that the record erases is gone. False for kinds of records that a later release may add. */
function isFinished(slice: Slice, record: LocalEntry): boolean {
  const isGone = (id: string): boolean => slice.stateOf(id) !== 'stored';
  const versions = versionsIn(record);
  if (versions !== undefined) return !mayHaveVersions(slice, versions);
  const repetitions = repetitionsIn(record);
  if (repetitions !== undefined) return repetitions.ids.every(isGone);
  const keys = erasedKeysIn(record);
  if (keys.length > 0) return keys.every((erased) => !slice.hasCopiesOf(erased));
  const messages = erasedBy(record);
  return messages.length > 0 && messages.every(({ id }) => isGone(id) && !hasResults(slice, id));
}

function hasResults({ batch }: Slice, id: string): boolean {
  const [newest] = resultPositions(batch, id);
  return newest !== undefined;
}

function mayHaveVersions(slice: Slice, versions: Versions): boolean {
  const earlier = walkKey(slice.batch, versions.key, { forward: false, from: versions.before });
  return earlier.some((message, i) => i >= maxOthers || includesAuthor(versions, slice.entryAt(message)?.author));
}
