/** Rebuilds a corrupted manifest from the table `runs`, in which the key of each chunk names its run. */
import { ByteReader } from '@grapevine/shared/encoding/bytes.ts';
import type { Batch } from '../batch.ts';
import { unlessCorrupted } from '../corruption.ts';
import type { KeyRange, KeyValueReader } from '../key-value.ts';
import { afterPrefix, chunkKey } from '../keys.ts';
import { readManifest, type SortedRun, writeManifest } from './run-manifest.ts';
import { levelFor } from './sorted-runs.ts';

type StoredRun = Pick<SortedRun, 'id' | 'first' | 'end'>;

/** The start of a chunk's key, with its index and its run. */
const runKeyBytes = 1 + 4;

export function isManifestReadable(reader: KeyValueReader, index: number): boolean {
  return unlessCorrupted(() => readManifest(reader, index)) !== undefined;
}

/** Whether the manifest can be read, and has exactly the runs that are stored. Reads two chunks of each run. */
export function isManifestSound(reader: KeyValueReader, index: number): boolean {
  const manifest = unlessCorrupted(() => readManifest(reader, index));
  if (manifest === undefined) return false;
  const { nextId, runs } = manifest;
  const listed = runs.filter(({ first, end }) => first !== end);
  const stored = storedRuns(reader, index);
  return (
    runs.every(({ id, into }) => id < nextId && (into === 0 || runs.some((output) => output.id === into))) &&
    listed.length === stored.length &&
    stored.every(({ id, first, end }) => listed.some((run) => run.id === id && run.first === first && run.end === end))
  );
}

/**
 * Lists the stored runs in a new manifest, which loses no record. Merges begin again. Their inputs and outputs have a
 * few records in common, which does no harm. `newRunRecords` is the usual length of a run of level 0.
 */
export function rebuildManifest(batch: Batch, index: number, newRunRecords: number): void {
  const runs = storedRuns(batch, index).map((run) => ({ ...run, level: levelFor(run, newRunRecords), into: 0 }));
  writeManifest(batch, index, { nextId: (runs.at(-1)?.id ?? 0) + 1, runs });
}

/** In the order of their ids. */
function storedRuns(reader: KeyValueReader, index: number): StoredRun[] {
  const runs: StoredRun[] = [];
  for (let from: Uint8Array = Uint8Array.of(index); ;) {
    const first = firstChunkIn(reader, { from, to: Uint8Array.of(index + 1) });
    if (first === undefined) return runs;
    const { id, number } = first;
    const to = afterPrefix(chunkKey(index, id, 0).slice(0, runKeyBytes));
    const last = firstChunkIn(reader, { from, to, reverse: true }) ?? first;
    runs.push({ id, first: number, end: last.number + 1 });
    from = to;
  }
}

/** Skips keys that do not have the length of a chunk's key. */
function firstChunkIn(reader: KeyValueReader, range: KeyRange): { id: number; number: number } | undefined {
  for (const [key] of reader.range('runs', range)) {
    if (key.length !== runKeyBytes + 4) continue;
    const fields = new ByteReader(key.subarray(1));
    return { id: fields.u32(), number: fields.u32() };
  }
  return undefined;
}
