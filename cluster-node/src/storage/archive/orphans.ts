/** Cleans up after interrupted writes. Release 0.2.0 could lose the content of an object that way; the previous version is then an orphan. */

import { equalBytes } from '@grapevine/shared/log/bytes.ts';
import type { TreeHash } from '@grapevine/shared/merkle/tree-hash.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { Segment } from '../../replication/wire/segment.ts';
import { encodeStoredSegment } from '../store/archived-segment.ts';
import type { KeyValueReader } from '../store/key-value.ts';
import { treeOf } from '../store/stored-log.ts';
import type { Archive } from './archive.ts';
import { type ArchivedObject, blockStart, objectsOf } from './blocks.ts';
import { eraseFromObject, readable, recordIn, type Segments, storeObject } from './objects.ts';

/** Age at which an incomplete orphan is removed, in milliseconds. Far more than a write takes and than clocks differ. */
const abandonedMs = 24 * 3_600_000;

export interface OrphanParts {
  readonly archive: Archive;
  readonly data: KeyValueReader;
  readonly hash: TreeHash;
  readonly clock: Clock;
}

/** Removes orphans, after their objects have got the bodies that they lack. Leaves those of logs that this node does not have completely. */
export async function removeOrphans(parts: OrphanParts, stop: AbortSignal): Promise<void> {
  for await (const orphan of parts.archive.orphans(stop)) {
    const found = readable('orphan', orphan);
    if (found.size > 0) {
      const object = objectWith(parts.data, found);
      if (object === undefined) continue;
      await repair(parts, object, found);
      await orphan.remove(object.name);
    } else if (parts.clock.wallMs() - orphan.writtenMs > abandonedMs) await orphan.remove(undefined);
  }
}

async function repair({ archive, data, hash }: OrphanParts, object: ArchivedObject, found: Segments): Promise<void> {
  const { name } = object;
  await storeObject(archive, { name, segments: object.segments.map((local) => restored(local, found, hash)) }, hash);
  // Messages may have been erased while their bodies were on the way.
  const segments = objectWith(data, found)?.segments ?? [];
  const erased = segments.flatMap(({ firstSeq, records }) =>
    records.flatMap(({ kind }, i) => (kind === 'erased' ? firstSeq + i : [])),
  );
  const [first] = segments;
  if (first !== undefined)
    await eraseFromObject(archive, name, new Set(erased), (seq) => treeOf(data, first.origin).node(0, seq));
}

/** The object that has all these segments on this node. */
function objectWith(data: KeyValueReader, found: Segments): ArchivedObject | undefined {
  const all = [...found.values()];
  const [first] = all;
  if (first === undefined) return undefined;
  return objectsOf(data, first.origin, blockStart(first.firstSeq))?.find(({ segments }) =>
    all.every(({ head }) => segments.some((local) => equalBytes(local.head.root, head.root))),
  );
}

/** Returns a segment with those of its archived bodies that `found` has with the correct hash. */
function restored(local: Segment, found: Segments, hash: TreeHash): Segment {
  const records = local.records.map((record, i) =>
    record.kind === 'archived' ? (recordIn(found, local, local.firstSeq + i, record.leafHash, hash) ?? record) : record,
  );
  return { ...local, records, bytes: encodeStoredSegment({ ...local, records }) };
}
