/** Finds the late copies of erased messages, and hides them until `lateCopyEraser` has erased them. */
import { toHex } from '@grapevine/shared/encoding/bytes.ts';
import { hashAt } from '@grapevine/shared/merkle/tree-hash.ts';
import type { LocalEntry } from '../../log/archived-record.ts';
import type { Indexes } from '../../store/indexes/indexes.ts';
import type { KeyValueReader } from '../../store/key-value.ts';
import type { CheckedSegment } from '../../store/log-store.ts';
import { checkedIdAt } from '../../store/stored-log.ts';
import type { FailedReads } from '../failed-reads.ts';
import { erasedKeysIn, storedCopiesOf } from './erased-keys.ts';
import type { RequestedErasures } from './requested-erasures.ts';

export interface LateCopyParts {
  /** Everything that is flushed. */
  readonly reader: KeyValueReader;
  readonly indexes: Indexes;
  readonly erasures: RequestedErasures;
  readonly failedReads: FailedReads;
}

/** Call this for each committed segment. A late copy can arrive before or after the erasure. */
export function hideLateCopiesIn(parts: LateCopyParts, { entries, leafHashes }: CheckedSegment): void {
  const { reader, erasures } = parts;
  if (!erasures.any) return;
  for (const [i, entry] of entries.entries()) {
    if (entry === undefined) continue;
    hideCopiesNamedBy(parts, entry);
    const erased = erasures.keys.covering(reader, entry);
    if (erased !== undefined) erasures.addLateCopy(toHex(hashAt(leafHashes, i)), erased);
  }
}

/** Ignores entries that are not records of erased keys. A corrupted copy is found after its repair. */
export function hideCopiesNamedBy({ reader, indexes, erasures, failedReads }: LateCopyParts, record: LocalEntry): void {
  for (const erased of erasedKeysIn(record)) {
    indexes.keys.extendFilters(reader);
    failedReads.attempt(() => {
      for (const copy of storedCopiesOf(reader, indexes, erased))
        erasures.addLateCopy(checkedIdAt(reader, copy), erased);
    });
  }
}
