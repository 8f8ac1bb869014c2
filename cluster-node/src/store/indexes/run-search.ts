import { corrupted } from '../corruption.ts';
import type { KeyValueReader } from '../key-value.ts';
import { chunkKey } from '../keys.ts';
import { compareAt, matchesIn, prefixBytes, recordBytes } from './position-record.ts';
import { readManifest, type SortedRun } from './run-manifest.ts';

/**
 * Interpolation steps before the search switches to bisection. Two steps find the chunk among millions, unless an
 * attacker chose the hashes.
 */
const maxGuesses = 3;
/** Records in one chunk of a run. They fill one LMDB overflow page: 4,096 bytes minus its header of 24. */
export const recordsPerChunk = 254;

/** The records of index `index` that start with `prefix`, in no particular order. May contain duplicates. */
export function findInRuns(
  reader: KeyValueReader,
  index: number,
  prefix: Uint8Array,
  filters?: { excludes(run: SortedRun, prefix: Uint8Array): boolean },
): Uint8Array[] {
  const found: Uint8Array[] = [];
  for (const run of readManifest(reader, index).runs) {
    if (filters?.excludes(run, prefix) !== true) found.push(...findInRun(reader, index, run, prefix));
  }
  return found;
}

/** Chunk `number` of a run. Throws `DATA_DAMAGED` if it is missing or malformed. */
export function readChunk(reader: KeyValueReader, index: number, run: SortedRun, number: number): Uint8Array {
  const chunk = reader.get('runs', chunkKey(index, run.id, number));
  if (chunk === undefined || chunk.length === 0 || chunk.length % recordBytes !== 0) {
    throw corrupted(`SortedRun ${index}/${run.id}: expected chunk ${number}, found ${chunk?.length ?? 'none'}.`);
  }
  return chunk;
}

type ReadNumber = (number: number) => Uint8Array;

function findInRun(reader: KeyValueReader, index: number, run: SortedRun, prefix: Uint8Array): Uint8Array[] {
  const read = rememberLast((number) => readChunk(reader, index, run, number));
  const found: Uint8Array[] = [];
  for (let number = firstChunkWith(read, run, prefix); number < run.end; number++) {
    const chunk = read(number);
    found.push(...matchesIn(chunk, prefix));
    // More matches can only follow if the last record of this chunk matches too.
    if (compareLast(chunk, prefix) > 0) break;
  }
  return found;
}

/** Caches the last chunk, because the search ends at the chunk that is read next. */
function rememberLast(read: ReadNumber): ReadNumber {
  let last: { readonly number: number; readonly chunk: Uint8Array } | undefined;
  return (number) => {
    if (last?.number !== number) last = { number, chunk: read(number) };
    return last.chunk;
  };
}

/** Number of the first chunk whose last record is not less than `prefix`; `run.end` if there is none. */
function firstChunkWith(read: ReadNumber, run: SortedRun, prefix: Uint8Array): number {
  const wanted = proportionOf(prefix, 0);
  let low = run.first;
  let high = run.end;
  let lowest = 0;
  let highest = 1;
  for (let step = 0; low < high; step++) {
    const share = step < maxGuesses && lowest < highest ? (wanted - lowest) / (highest - lowest) : 0.5;
    const number = Math.min(high - 1, low + Math.floor(Math.max(0, share) * (high - low)));
    const chunk = read(number);
    if (compareLast(chunk, prefix) < 0) {
      low = number + 1;
      lowest = proportionOf(chunk, chunk.length - recordBytes);
    } else if (compareAt(chunk, 0, prefix, 0, prefixBytes) < 0) {
      return number;
    } else {
      high = number;
      highest = proportionOf(chunk, 0);
    }
  }
  return low;
}

function compareLast(chunk: Uint8Array, prefix: Uint8Array): number {
  return compareAt(chunk, chunk.length - recordBytes, prefix, 0, prefixBytes);
}

/** Position of the hash at `at` among all possible hashes, from 0 to 1. */
function proportionOf(bytes: Uint8Array, at: number): number {
  let value = 0;
  for (let i = 5; i >= 0; i--) value = (value + (bytes[at + i] ?? 0)) / 256;
  return value;
}
