import { toHex } from '@grapevine/shared/encoding/bytes.ts';
import { hashAt, type TreeHash } from '@grapevine/shared/merkle/tree-hash.ts';
import type { LocalEntry } from '../../log/archived-record.ts';
import { Batch } from '../../store/batch.ts';
import { unlessCorrupted } from '../../store/corruption.ts';
import { noteRemains } from '../../store/erasure-notes/remains.ts';
import type { Indexes } from '../../store/indexes/indexes.ts';
import type { CheckedSegment } from '../../store/log-store.ts';
import { entryIn, type FoundEntry, findEntry, segmentAt, treeOf } from '../../store/stored-log.ts';
import { carriersOf, firstOf, isHidden, rethrow } from '../duplicates.ts';
import { locate } from '../reading/locate.ts';
import { erasedKeysIn, storedCopiesOf } from './erased-keys.ts';
import { eraseEntries } from './erasure.ts';
import { erasedBy, type RequestedErasures } from './requested-erasures.ts';

/**
 * The most messages that one transaction erases. Each may need a segment of 64 KiB to be rewritten, and publishes wait
 * meanwhile.
 */
const maxMessages = 16;

export interface ErasureParts {
  /** The transaction, which already includes the new segments. */
  readonly batch: Batch;
  readonly indexes: Indexes;
  readonly hash: TreeHash;
  /** Already includes the erasures in the new segments, as being written. */
  readonly erasures: Pick<RequestedErasures, 'isRequested' | 'keys'>;
}

/**
 * Erases the messages that new records name, in the same transaction that stores the records. The digests of their
 * topics change with it, so caches stop showing the messages. A hidden duplicate of such a message also becomes visible
 * at that moment. If the duplicate became visible later, a reader that passed both positions in between would get
 * neither message. Messages that arrive later, or cannot be read now, are left to `Eraser`.
 */
export function eraseAtOnce(parts: ErasureParts, segments: readonly CheckedSegment[]): void {
  const { batch, indexes, erasures } = parts;
  let left = maxMessages;
  for (const { entries, leafHashes } of segments) {
    for (const [i, entry] of entries.entries()) {
      if (entry === undefined) continue;
      for (const { id } of erasedBy(entry)) {
        const named = find(parts, id);
        releaseKey(parts, named);
        if (named !== undefined && left-- > 0) unlessCorrupted(() => erase(parts, named));
      }
      for (const erased of erasedKeysIn(entry)) {
        releaseKey(parts, unlessCorrupted(() => storedCopiesOf(batch, indexes, erased))?.[0]);
      }
      if (entry.idempotencyKey === undefined) continue;
      const id = toHex(hashAt(leafHashes, i));
      const isErased = erasures.isRequested(id) || erasures.keys.covering(batch, entry) !== undefined;
      if (isErased || isHidden(batch, entry)) releaseKey(parts, entry);
    }
  }
}

/**
 * Erases the message that owns the entry's idempotency key, if the erasure of that message was requested and the
 * message has a duplicate. The duplicate then owns the key, and is checked in the same way.
 */
function releaseKey(parts: ErasureParts, entry: LocalEntry | undefined): void {
  const { batch, indexes, erasures } = parts;
  const { author, idempotencyKey } = entry ?? {};
  if (author === undefined || idempotencyKey === undefined) return;
  unlessCorrupted(() => {
    for (;;) {
      const carriers = [...carriersOf(batch, indexes, author, idempotencyKey, rethrow)];
      const owner = firstOf(carriers);
      if (owner === undefined || carriers.length === 1) return;
      const { origin, seq } = owner.entry;
      const isNamed = erasures.isRequested(toHex(treeOf(batch, origin).node(0, seq)));
      // A late copy waits for a record with its id, unless it hides a new message that has the key.
      const isCovered = ({ entry }: FoundEntry): boolean => erasures.keys.covering(batch, entry) !== undefined;
      if (!isNamed && (!isCovered(owner) || carriers.every(isCovered))) return;
      erase(parts, owner.entry);
    }
  });
}

/** Throws `DataCorruption` without any change if the entry's segment cannot be read. */
function erase({ batch, indexes, hash }: ErasureParts, { origin, seq }: Pick<LocalEntry, 'origin' | 'seq'>): void {
  const segment = segmentAt(batch, origin, seq);
  if (segment === undefined || entryIn(segment, seq) === undefined) return;
  // Partial changes to a corrupted segment must not be written.
  const own = new Batch(batch);
  // The note comes first, because it tells `noteExpired` that the message is erased on request.
  noteRemains(own, origin, seq);
  eraseEntries(own, indexes, hash, segment, [seq]);
  for (const change of own.changes()) batch.add(change);
}

function find({ batch, indexes }: ErasureParts, id: string): LocalEntry | undefined {
  return unlessCorrupted(() => {
    const position = locate(batch, indexes, id);
    return position && findEntry(batch, position.origin, position.seq)?.entry;
  });
}
