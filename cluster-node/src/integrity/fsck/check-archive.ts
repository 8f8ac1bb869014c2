import type { TreeHash } from '@grapevine/shared/merkle/tree-hash.ts';
import type { Archive, StoredObject } from '../../storage/archive/archive.ts';
import { isArchiveFailure } from '../../storage/archive/archive-failure.ts';
import { type ArchivedObject, blockEntries, objectsOf } from '../../storage/archive/blocks.ts';
import { decodeObject, recordIn, type Segments } from '../../storage/archive/objects.ts';
import { readHeads } from '../../storage/store/head-record.ts';
import type { KeyValueReader } from '../../storage/store/key-value.ts';
import type { Problems } from './problems.ts';

/** Attempts to read one object. A check reads thousands, and one timeout of a busy server says nothing about the data. */
const maxAttempts = 3;

/**
 * Checks that the archive has every body that was removed from this node, with the correct hash, and none that was erased. Reads all objects of
 * the archive. An object that is missing is no problem as long as this node has its bodies.
 */
export async function checkArchive(
  data: KeyValueReader,
  archive: Pick<Archive, 'get'>,
  hash: TreeHash,
  problems: Problems,
): Promise<void> {
  for (const { head } of readHeads(data)) {
    const { origin, size } = head;
    for (let start = 0; start + blockEntries <= size; start += blockEntries) {
      try {
        for (const object of objectsOf(data, origin, start) ?? []) await checkObject(archive, object, hash, problems);
      } catch (error) {
        problems.addError(`Archive of ${origin}/${start}`, error);
      }
    }
  }
}

async function checkObject(
  archive: Pick<Archive, 'get'>,
  { name, segments }: ArchivedObject,
  hash: TreeHash,
  problems: Problems,
): Promise<void> {
  const found = await getWithRetries(archive, name);
  const stored: Segments = found === undefined ? new Map() : decodeObject(name, found);
  for (const segment of segments) {
    for (const [i, record] of segment.records.entries()) {
      const seq = segment.firstSeq + i;
      if (record.kind === 'entry') continue;
      const isStored = recordIn(stored, segment, seq, record.leafHash, hash) !== undefined;
      if (isStored === (record.kind === 'archived')) continue;
      const what = isStored ? 'still has the body of an erased entry' : 'lacks the body, and so does this node';
      problems.add(`Entry ${segment.origin}/${seq}: object ${name} of the archive ${what}.`);
    }
  }
}

async function getWithRetries(archive: Pick<Archive, 'get'>, name: string): Promise<StoredObject | undefined> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await archive.get(name);
    } catch (error) {
      if (attempt === maxAttempts || !isArchiveFailure(error)) throw error;
    }
  }
}
