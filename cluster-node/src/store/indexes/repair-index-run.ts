import type { Batch } from '../batch.ts';
import type { KeyValueReader } from '../key-value.ts';
import { chunkKey } from '../keys.ts';
import { compareAt, recordBytes } from './position-record.ts';
import { readManifest, type SortedRun } from './run-manifest.ts';

/**
 * Removes records that are out of order from `count` chunks of a run, starting with chunk `from`. Such records would
 * hide other records from searches and spread the disorder in merges. The caller must add the lost records again from
 * the logs. A missing or empty chunk gets a copy of a neighbouring record, which does no harm. Returns the next chunk
 * number, undefined at the end of the run, and the number of repaired chunks.
 */
export function repairIndexRun(
  batch: Batch,
  index: number,
  id: number,
  from: number,
  count: number,
): { readonly next: number | undefined; readonly repaired: number } {
  const run = readManifest(batch, index).runs.find((one) => one.id === id);
  if (run === undefined) return { next: undefined, repaired: 0 };
  let number = Math.max(from, run.first);
  let repaired = 0;
  for (const end = Math.min(run.end, number + count); number < end; number++) {
    if (repairChunk(batch, index, run, number)) repaired += 1;
  }
  return { next: number < run.end ? number : undefined, repaired };
}

function repairChunk(batch: Batch, index: number, run: SortedRun, number: number): boolean {
  const chunk = recordsOf(batch, index, run, number);
  const above = number === run.first ? undefined : recordsOf(batch, index, run, number - 1)?.subarray(-recordBytes);
  const below = number + 1 === run.end ? undefined : recordsOf(batch, index, run, number + 1)?.subarray(0, recordBytes);
  const kept = chunk === undefined ? new Uint8Array(0) : inOrder(chunk, above, below);
  if (kept.length === chunk?.length) return false;
  const value = kept.length > 0 ? kept : (above ?? below ?? new Uint8Array(recordBytes));
  batch.put('runs', chunkKey(index, run.id, number), value.slice());
  return true;
}

/** Returns undefined if the chunk is missing or malformed. */
function recordsOf(reader: KeyValueReader, index: number, run: SortedRun, number: number): Uint8Array | undefined {
  const chunk = reader.get('runs', chunkKey(index, run.id, number));
  return chunk === undefined || chunk.length === 0 || chunk.length % recordBytes !== 0 ? undefined : chunk;
}

/** The records between `above` and `below` that are in ascending order. */
function inOrder(chunk: Uint8Array, above: Uint8Array | undefined, below: Uint8Array | undefined): Uint8Array {
  const kept: number[] = [];
  for (let at = 0; at < chunk.length; at += recordBytes) {
    const previous = kept.length === 0 ? above : chunk;
    if (previous !== undefined && compareAt(chunk, at, previous, kept.at(-1) ?? 0, recordBytes) < 0) continue;
    if (below !== undefined && compareAt(chunk, at, below, 0, recordBytes) > 0) continue;
    kept.push(at);
  }
  if (kept.length * recordBytes === chunk.length) return chunk;
  return new Uint8Array(Buffer.concat(kept.map((at) => chunk.subarray(at, at + recordBytes))));
}
