import { toHex } from '@grapevine/shared/encoding/bytes.ts';
import type { TreeHash } from '@grapevine/shared/merkle/tree-hash.ts';
import { ignoreProgress } from '@grapevine/shared/progress/progress.ts';
import { StepCounter } from '@grapevine/shared/progress/step-counter.ts';
import type { Archive, StoredObject } from '../../archive/archive.ts';
import { withRetries } from '../../archive/archive-failure.ts';
import { decodeObject, recordIn } from '../../archive/objects.ts';
import { isAllErased } from '../../log/segment.ts';
import {
  type ArchivedObject,
  blockEntries,
  blockStart,
  isOfLargeMessage,
  objectNamed,
  objectsOf,
} from '../../store/archive-blocks.ts';
import { unlessCorrupted } from '../../store/corruption.ts';
import { waitsForExpiryPass, waitsForRemoval } from '../../store/erasure-notes/archived-remains.ts';
import { entriesIn } from '../../store/head-record.ts';
import type { KeyValueReader } from '../../store/key-value.ts';
import { seqOfKey, seqsFrom } from '../../store/keys.ts';
import { originsIn } from '../../store/stored-log.ts';
import type { Problems } from './problems.ts';

/**
 * Attempts to read one object. A check reads thousands of objects, and one timeout of a busy server does not show that
 * an object is broken.
 */
const maxAttempts = 3;

/**
 * Checks that the archive has every body that was removed from this node, with the correct hash, and no body that was
 * erased. Reads all objects of the archive. An object that is missing is no problem as long as this node has its
 * bodies, nor is an expired body that the node is going to erase.
 */
export async function checkArchive(
  data: KeyValueReader,
  archive: Pick<Archive, 'get' | 'names'>,
  hash: TreeHash,
  problems: Problems,
  onProgress = ignoreProgress,
): Promise<void> {
  const read = <Result>(what: string, call: () => Promise<Result>): Promise<Result | 'unreadable'> =>
    withRetries(maxAttempts, call).catch((error: unknown) => {
      problems.addError(what, error);
      return 'unreadable' as const;
    });
  const check = async (object: ArchivedObject): Promise<void> => {
    const found = await read(`Object ${object.name}`, () => archive.get(object.name));
    if (found !== 'unreadable') checkObject(data, object, found, hash, problems);
  };
  const origins = [...originsIn(data, 'segments')];
  using entries = new StepCounter(onProgress, 'checking archived entries', unlessCorrupted(() => entriesIn(data)) ?? 0);
  for (const origin of origins) {
    for (const start of storedBlocks(data, origin)) {
      const objects = problems.attempt(`Archive of ${origin}/${start}`, () => objectsOf(data, origin, start));
      for (const object of objects ?? []) await check(object);
      entries.add(blockEntries);
    }
  }
  // Once a message is erased, only the archive shows that it was large and had an object of its own.
  const names = await read('List of objects', () => archive.names());
  for (const name of names === 'unreadable' ? [] : names) {
    if (!origins.some((origin) => name.startsWith(`${origin}/large/`))) continue;
    // Corrupted segments were reported with their blocks.
    const object = unlessCorrupted(() => objectNamed(data, name));
    if (object?.segments.every(isAllErased) === true) await check(object);
  }
}

/** The starts of the blocks that have segments. The head may be corrupted, so it does not say where the log ends. */
function* storedBlocks(data: KeyValueReader, origin: string): Generator<number> {
  for (let from = 0; ; from += blockEntries) {
    const [next] = data.range('segments', seqsFrom(origin, from));
    if (next === undefined) return;
    from = blockStart(seqOfKey(next[0]));
    yield from;
  }
}

function checkObject(
  data: KeyValueReader,
  object: ArchivedObject,
  found: StoredObject | undefined,
  hash: TreeHash,
  problems: Problems,
): void {
  const { name, segments } = object;
  const waits = isOfLargeMessage(object) ? waitsForRemoval : waitsForExpiryPass;
  const { segments: stored, isCorrupted } = decodeObject(found);
  const lost: string[] = [];
  for (const segment of segments) {
    for (const [i, record] of segment.records.entries()) {
      const seq = segment.firstSeq + i;
      if (record.kind === 'entry') continue;
      const isStored = recordIn(stored, segment, seq, record.leafHash, hash) !== undefined;
      if (record.kind === 'archived' && !isStored) lost.push(toHex(record.leafHash));
      if (record.kind === 'erased' && isStored && !waits(data, segment, seq)) {
        problems.add(
          `Entry ${segment.origin}/${seq}: object ${name} of the archive still has the body of an erased entry.`,
        );
      }
    }
  }
  if (lost.length > 0) {
    const bodies = lost.length === 1 ? 'one body' : `${lost.length} bodies`;
    const remedy = `Restore the object, or give these messages up: grapevine erase ${lost.join(' ')}`;
    problems.add(`Object ${name} of the archive lacks ${bodies} that this node has removed. ${remedy}`);
  } else if (isCorrupted) {
    problems.add(
      `Object ${name} of the archive is corrupted. No body is lost; the node replaces it when it next uses it.`,
    );
  }
}
