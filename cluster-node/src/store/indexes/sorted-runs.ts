/**
 * An index on disk as sorted runs (a log-structured merge tree, O'Neil et al. 1996). New records arrive as one sorted
 * run, and runs of similar size are merged into larger runs. A B-tree would change one random page per record, which
 * would cost two thirds of the write throughput. Here, pages are always written in order.
 *
 * A run is divided into chunks of one page. Merging works in steps: each step extends the output run and deletes the
 * input chunks that it has consumed. So each record is in one of the manifest's runs at any moment. Merges preserve two
 * invariants:
 *
 * - S1: the records of a run are ascending, also across its chunks. A record can repeat, as after a repair.
 * - S2: all input records up to the output's last record are in the output too, unless a full merge left them out.
 */

import { equalBytes } from '@grapevine/shared/encoding/bytes.ts';
import { wordsOf } from '../../log/words.ts';
import type { Batch } from '../batch.ts';
import { unlessCorrupted } from '../corruption.ts';
import type { KeyValueReader } from '../key-value.ts';
import { chunkKey } from '../keys.ts';
import {
  afterAllRecords,
  compareAt,
  copyRecord,
  type IndexedPosition,
  positionInRecord,
  recordBytes,
  roughOrderOf,
} from './position-record.ts';
import { fullMergeLevel, type Manifest, readManifest, type SortedRun, writeManifest } from './run-manifest.ts';
import { readChunk, recordsPerChunk } from './run-search.ts';

/**
 * Number of runs that are merged into one run of the next level. A smaller number means more rewriting, and a larger
 * number means more runs to search.
 */
const fanOut = 4;
const chunkBytes = recordsPerChunk * recordBytes;

/** Tells whether a merge keeps the record at an offset of a chunk. */
type RecordFilter = (chunk: Uint8Array, at: number) => boolean;

/** Adds sorted records as a new run. */
export function addRun(batch: Batch, index: number, sorted: Uint8Array): void {
  if (sorted.length === 0) return;
  const { nextId, runs } = readManifest(batch, index);
  const empty = { id: nextId, level: 0, into: 0, first: 0, end: 0 };
  writeManifest(batch, index, { nextId: nextId + 1, runs: [...runs, append(batch, index, empty, sorted)] });
}

/**
 * Continues merges, the smallest first, for about `budget` records per level. Each record passes each level once, so
 * merging keeps up if `budget` records are added between calls.
 */
export function mergeRuns(batch: Batch, index: number, budget: number): void {
  let manifest = readManifest(batch, index);
  const levels = 1 + Math.max(0, ...manifest.runs.map(({ level }) => (level === fullMergeLevel ? 0 : level)));
  let left = budget * (levels + 1);
  for (let level = 0; level <= levels && left > 0; level++) {
    manifest = startMerge(manifest, level);
    const inputs = manifest.runs.filter((run) => run.level === level && run.into !== 0);
    const output = manifest.runs.find(({ id }) => id === inputs[0]?.into);
    if (output === undefined) continue;
    // A corrupted chunk must not block new messages, so its merge waits for the scrub.
    const step = unlessCorrupted(() => mergeStep(batch, index, inputs, output, left));
    if (step === undefined) continue;
    left -= step.moved;
    manifest = { ...manifest, runs: manifest.runs.flatMap((run) => step.replaced.get(run.id) ?? run) };
  }
  writeManifest(batch, index, manifest);
}

/** Starts a *full merge*: a merge of all runs into one, which leaves out records that are no longer needed. */
export function startFullMerge(batch: Batch, index: number): void {
  const { nextId, runs } = readManifest(batch, index);
  const inputs = runs.map((run) => ({ ...run, level: fullMergeLevel, into: nextId }));
  const output = { id: nextId, level: fullMergeLevel, into: 0, first: 0, end: 0 };
  writeManifest(batch, index, { nextId: nextId + 1, runs: [...inputs, output] });
}

export function isInFullMerge(reader: KeyValueReader, index: number): boolean {
  return readManifest(reader, index).runs.some(({ level }) => level === fullMergeLevel);
}

/** Continues a full merge for about one chunk of each run. `newRunRecords` is the usual length of a run of level 0. */
export function continueFullMerge(
  batch: Batch,
  index: number,
  newRunRecords: number,
  isNeeded: (position: IndexedPosition) => boolean,
): void {
  const manifest = readManifest(batch, index);
  const output = manifest.runs.find(({ level, into }) => level === fullMergeLevel && into === 0);
  if (output === undefined) return;
  const inputs = manifest.runs.filter(({ into }) => into === output.id);
  let previous: Uint8Array = new Uint8Array(0);
  const keeps: RecordFilter = (chunk, at) => {
    const record = chunk.subarray(at, at + recordBytes);
    // The inputs and the output of a merge that was under way have some records in common.
    const isNew = !equalBytes(record, previous);
    previous = record;
    return isNew && isNeeded(positionInRecord(record));
  };
  // A step that keeps no record has to use up a chunk, or the next step would read the same records.
  const { replaced } = mergeStep(batch, index, inputs, output, (inputs.length + 1) * recordsPerChunk, keeps);
  const runs = manifest.runs.flatMap((run) => replaced.get(run.id) ?? run);
  const isDone = runs.every(({ into }) => into !== output.id);
  const finish = (run: SortedRun): SortedRun[] =>
    run.end === 0 ? [] : [{ ...run, level: levelFor(run, newRunRecords) }];
  const next = runs.flatMap((run) => (isDone && run.id === output.id ? finish(run) : run));
  writeManifest(batch, index, { ...manifest, runs: next });
}

/** The level at which runs usually have this length. */
export function levelFor({ first, end }: Pick<SortedRun, 'first' | 'end'>, newRunRecords: number): number {
  return Math.max(0, Math.floor(Math.log(((end - first) * recordsPerChunk) / newRunRecords) / Math.log(fanOut)));
}

/**
 * The records of all runs of an index, in order unless a run is corrupted. A record may come twice. Throws
 * `DataCorruption` if a chunk cannot be read.
 */
export function* mergedRecords(batch: Batch, index: number): Generator<Uint8Array> {
  const cursors = readManifest(batch, index).runs.map((run) => new RunCursor(batch, index, run, undefined));
  for (let least = leastOf(cursors); least !== undefined; least = leastOf(cursors)) {
    yield least.chunk.subarray(least.at, least.at + recordBytes);
    least.advance();
  }
}

/** Starts merging the oldest runs of `level` into a new run, if there are enough and none is being merged. */
function startMerge(manifest: Manifest, level: number): Manifest {
  const ofLevel = manifest.runs.filter((run) => run.level === level);
  if (ofLevel.some(({ into }) => into !== 0)) return manifest;
  // Do not merge a run that is still growing: its last record shows how far its own merge has come.
  const grown = ofLevel.filter((run) => !manifest.runs.some(({ into }) => into === run.id));
  if (grown.length < fanOut) return manifest;
  const inputs = new Set(grown.slice(0, fanOut));
  const output = { id: manifest.nextId, level: level + 1, into: 0, first: 0, end: 0 };
  const runs = manifest.runs.map((run) => (inputs.has(run) ? { ...run, into: output.id } : run));
  return { nextId: output.id + 1, runs: [...runs, output] };
}

interface MergeStep {
  /** Number of records that were moved or left out. */
  readonly moved: number;
  /** The new state of the runs that took part, by id. An input that is used up has no run any more. */
  readonly replaced: ReadonlyMap<number, readonly SortedRun[]>;
}

/**
 * Moves records from the inputs to the output, until `budget`, rounded up to whole chunks, is used up or none is left.
 * Throws `DataCorruption` without any change if a chunk cannot be read.
 */
function mergeStep(
  batch: Batch,
  index: number,
  inputs: readonly SortedRun[],
  output: SortedRun,
  budget: number,
  keeps?: RecordFilter,
): MergeStep {
  const last = output.first === output.end ? undefined : readChunk(batch, index, output, output.end - 1);
  const cursors = inputs.map((run) => new RunCursor(batch, index, run, last?.subarray(-recordBytes)));
  // A full merge continues the output's last chunk. Otherwise steps that keep few records would leave many short
  // chunks.
  const begun = last !== undefined && last.length < chunkBytes && keeps !== undefined ? last : new Uint8Array(0);
  const limit = Math.ceil(budget / recordsPerChunk) * recordsPerChunk;
  const merged = new Uint8Array(begun.length + limit * recordBytes);
  merged.set(begun);
  const words = wordsOf(merged);
  let moved = 0;
  let kept = begun.length / recordBytes;
  for (let least = leastOf(cursors); least !== undefined && moved < limit; least = leastOf(cursors), moved++) {
    if (keeps?.(least.chunk, least.at) !== false) copyRecord(least.words, least.at / recordBytes, words, kept++);
    least.advance();
  }
  const before = begun.length === 0 ? output : { ...output, end: output.end - 1 };
  const longer = append(batch, index, before, merged.subarray(0, kept * recordBytes));
  const replaced = new Map(cursors.map((cursor) => [cursor.run.id, cursor.deleteConsumed()]));
  return { moved, replaced: replaced.set(output.id, [longer]) };
}

function leastOf(cursors: readonly RunCursor[]): RunCursor | undefined {
  let least: RunCursor | undefined;
  for (const cursor of cursors) {
    if (cursor.order === afterAllRecords) continue;
    if (least === undefined || cursor.order < least.order) least = cursor;
    else if (cursor.order === least.order && cursor.isBefore(least)) least = cursor;
  }
  return least;
}

/** Reads a run's records one by one. */
class RunCursor {
  readonly run: SortedRun;
  readonly #batch: Batch;
  readonly #index: number;
  #number: number;
  /** `at` is the offset of the current record in `chunk`. */
  chunk: Uint8Array = new Uint8Array(0);
  words: Uint32Array = new Uint32Array(0);
  at = 0;
  /**
   * `roughOrderOf` the current record, or `afterAllRecords`. Comparing numbers takes a fraction of the time of
   * comparing bytes.
   */
  order = afterAllRecords;

  constructor(batch: Batch, index: number, run: SortedRun, after: Uint8Array | undefined) {
    this.#batch = batch;
    this.#index = index;
    this.run = run;
    this.#number = run.first;
    this.#read();
    while (after !== undefined && !this.done && compareAt(this.chunk, this.at, after, 0, recordBytes) <= 0) {
      this.advance();
    }
  }

  get done(): boolean {
    return this.#number === this.run.end;
  }

  advance(): void {
    this.at += recordBytes;
    if (this.at < this.chunk.length) {
      this.order = roughOrderOf(this.chunk, this.at);
      return;
    }
    this.#number += 1;
    this.#read();
  }

  isBefore({ chunk, at }: RunCursor): boolean {
    return compareAt(this.chunk, this.at, chunk, at, recordBytes) < 0;
  }

  /** Deletes the chunks before the cursor. Returns the rest of the run. */
  deleteConsumed(): SortedRun[] {
    const { id, first } = this.run;
    for (let number = first; number < this.#number; number++) {
      this.#batch.delete('runs', chunkKey(this.#index, id, number));
    }
    return this.done ? [] : [{ ...this.run, first: this.#number }];
  }

  #read(): void {
    this.at = 0;
    this.order = afterAllRecords;
    if (this.done) return;
    this.chunk = readChunk(this.#batch, this.#index, this.run, this.#number);
    this.words = wordsOf(this.chunk);
    this.order = roughOrderOf(this.chunk, 0);
  }
}

/** Appends records to a run, in new chunks. Returns the longer run. */
function append(batch: Batch, index: number, run: SortedRun, records: Uint8Array): SortedRun {
  let { end } = run;
  for (let at = 0; at < records.length; at += chunkBytes) {
    batch.put('runs', chunkKey(index, run.id, end++), records.subarray(at, at + chunkBytes));
  }
  return { ...run, end };
}
