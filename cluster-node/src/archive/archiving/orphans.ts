/**
 * Removes *orphans*: content that interrupted writes have left in the archive, and that belongs to no object. In
 * release 0.2.0, an interrupted write could lose an object's content, whose previous version then survives as an
 * orphan.
 */

import { equalBytes } from '@grapevine/shared/encoding/bytes.ts';
import type { TreeHash } from '@grapevine/shared/merkle/tree-hash.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import {
  type ArchivedObject,
  blockStart,
  isLarge,
  largeNameAt,
  objectNamed,
  objectsOf,
} from '../../store/archive-blocks.ts';
import { noteStayingBodies } from '../../store/erasure-notes/archived-remains.ts';
import type { KeyValueReader } from '../../store/key-value.ts';
import type { LogStore } from '../../store/log-store.ts';
import type { Archive, Orphan } from '../archive.ts';
import { decodeObject, type Segments, updateObject, withStayingBodies } from '../objects.ts';
import { type ErasedEverywhere, erasableBodies } from './erasable-bodies.ts';

/** Age in milliseconds at which an incomplete orphan is removed: far more than a write takes, or than clocks differ. */
const abandonedMs = 24 * 3_600_000;

export interface OrphanParts {
  readonly archive: Archive;
  readonly store: Pick<LogStore, 'flushed' | 'maintain'>;
  readonly hash: TreeHash;
  readonly clock: Clock;
  readonly erasedEverywhere: ErasedEverywhere;
}

/**
 * Removes orphans, after copying from them the bodies that their objects are missing. Skips the orphans of logs that
 * this node does not have completely. If one removal fails, the other orphans are still tried, and the call then
 * rejects with the first error.
 */
export async function removeOrphans(parts: OrphanParts, stop: AbortSignal): Promise<void> {
  const failures: unknown[] = [];
  for await (const orphan of parts.archive.orphans(stop)) {
    await removeOrphan(parts, orphan).catch((error: unknown) => {
      failures[0] ??= error;
    });
  }
  if (failures.length > 0) throw failures[0];
}

async function removeOrphan(parts: OrphanParts, orphan: Orphan): Promise<void> {
  const { archive, store, hash, clock, erasedEverywhere } = parts;
  const data = store.flushed;
  const { segments: found, isCorrupted } = decodeObject(orphan);
  if (isCorrupted || found.size === 0) {
    if (clock.wallMs() - orphan.writtenMs > abandonedMs) await orphan.remove(undefined);
    return;
  }
  const object = objectWith(data, found);
  if (object === undefined) return;
  const { erases } = await erasableBodies(data, erasedEverywhere, object);
  const segments = object.segments.map((local) => withStayingBodies(local, found, hash, erases));
  const { isBroken } = await updateObject(archive, { ...object, segments }, { stores: true, erases }, hash);
  // Another orphan of a broken object may have the bodies that the object is missing.
  if (!isBroken) await archive.purge(object.name);
  // Messages may have been erased while their bodies were on the way.
  const now = objectWith(data, found) ?? object;
  const erasable = await erasableBodies(data, erasedEverywhere, now);
  await updateObject(archive, now, { stores: false, erases: erasable.erases }, hash);
  // The orphan may have brought back bodies that this node had already erased from the object.
  if (erasable.staying.size > 0) await store.maintain((batch) => noteStayingBodies(batch, now));
  if (!isBroken) await orphan.remove(object.name);
}

/** Returns the object to which all these segments belong, according to this node's log. */
function objectWith(data: KeyValueReader, found: Segments): ArchivedObject | undefined {
  const all = [...found.values()];
  const [first] = all;
  if (first === undefined) return undefined;
  const { origin, firstSeq } = first;
  // Once this node has erased a message, only the orphan shows that it was large and had an object of its own.
  const name = isLarge(first) ? largeNameAt(data, origin, firstSeq) : undefined;
  const objects = name === undefined ? objectsOf(data, origin, blockStart(firstSeq)) : [objectNamed(data, name)];
  return objects?.find((object) =>
    all.every(({ head }) => object?.segments.some((local) => equalBytes(local.head.root, head.root))),
  );
}
