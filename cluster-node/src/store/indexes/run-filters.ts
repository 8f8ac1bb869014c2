import { unlessCorrupted } from '../corruption.ts';
import type { KeyValueReader } from '../key-value.ts';
import { prefixBytes, recordBytes } from './position-record.ts';
import { fullMergeLevel, readManifest, type SortedRun } from './run-manifest.ts';
import { readChunk, recordsPerChunk } from './run-search.ts';

/** With 10 bits and 6 probes per record, one in a hundred searches reads a run without need. */
const bitsPerRecord = 10;
const probes = 6;
/** Maximum size of an index's filters: enough for 13 million records. Later runs are searched without a filter. */
const maxBytes = 16 * 1024 * 1024;
/** Chunks that one step reads, in less than half a millisecond. After a start, the filters need several steps. */
const chunksPerStep = 32;
/**
 * Additional chunks that a step reads per flush since the last step. A flush and its merges write 17 chunks per level
 * of runs. With a lower number, the filters would never catch up while large transactions follow each other.
 */
const chunksPerFlush = 192;

interface RunFilter {
  readonly bits: Uint32Array;
  /** Number of the first chunk that is not in the filter yet. */
  next: number;
}

/**
 * Bloom filters of an index's runs, in memory. Most searches are for new idempotency keys, which no run contains.
 * Without filters, each search would read a page or two of every run.
 */
export class RunFilters {
  readonly #index: number;
  #filters = new Map<number, RunFilter>();
  /** Whether chunks may be missing in the filters. */
  #isBehind = true;
  /** Flushes since the last step. */
  #flushes = 0;
  /** Whether every run has a filter, as opposed to only the runs whose filters fit into `maxBytes`. */
  #coversAllRuns = false;

  constructor(index: number) {
    this.#index = index;
  }

  /** Whether the run has no record that starts with `prefix`. False if that is unknown. */
  excludes({ id, end }: SortedRun, prefix: Uint8Array): boolean {
    const filter = this.#filters.get(id);
    return filter !== undefined && filter.next >= end && !mayContain(filter.bits, prefix);
  }

  /**
   * Whether no run has a record that starts with `prefix`. False if that is unknown. Needs no manifest, which would
   * have to be read.
   */
  excludesAll(prefix: Uint8Array): boolean {
    if (this.#isBehind || !this.#coversAllRuns) return false;
    for (const { bits } of this.#filters.values()) if (mayContain(bits, prefix)) return false;
    return true;
  }

  /** Records that a flush has added or merged runs. */
  noteFlush(): void {
    this.#isBehind = true;
    this.#flushes += 1;
  }

  /**
   * Adds some of the chunks that are missing. `flushed` must be data that no failure can undo, because run ids would
   * then be used again.
   */
  extend(flushed: KeyValueReader): void {
    if (!this.#isBehind) return;
    const manifest = unlessCorrupted(() => readManifest(flushed, this.#index));
    // A corrupted manifest is reported by the next search.
    if (manifest === undefined) return;
    const { runs } = manifest;
    const filters = new Map<number, RunFilter>();
    let room = maxBytes;
    let left = chunksPerStep + this.#flushes * chunksPerFlush;
    this.#flushes = 0;
    for (const run of runs) {
      // The last chunk of a full merge's output still changes, and its final length is not known.
      if (run.level === fullMergeLevel && run.into === 0) continue;
      const filter = this.#filters.get(run.id) ?? { bits: new Uint32Array(wordsFor(run, runs)), next: run.first };
      room -= filter.bits.byteLength;
      if (room < 0) break;
      filters.set(run.id, filter);
      // A merge may have consumed the first chunks meanwhile.
      filter.next = Math.max(filter.next, run.first);
      for (; filter.next < run.end && left > 0; filter.next++, left--) this.#add(flushed, run, filter);
    }
    this.#filters = filters;
    this.#isBehind = left === 0;
    this.#coversAllRuns = filters.size === runs.length;
  }

  clear(): void {
    this.#filters.clear();
    this.#isBehind = true;
  }

  #add(flushed: KeyValueReader, run: SortedRun, { bits, next }: RunFilter): void {
    const chunk = unlessCorrupted(() => readChunk(flushed, this.#index, run, next));
    // A corrupted chunk makes the filter match everything. Searches then read the run, and report the corruption.
    if (chunk === undefined) bits.fill(0xffff_ffff);
    else for (let at = 0; at < chunk.length; at += recordBytes) addTo(bits, chunk, at);
  }
}

/** Returns the length of a filter for the run as it will be after the merge that may be under way. */
function wordsFor(run: SortedRun, runs: readonly SortedRun[]): number {
  const merged = runs.filter(({ id, into }) => id === run.id || into === run.id);
  const chunks = merged.reduce((sum, { first, end }) => sum + end - first, 0);
  return Math.ceil((chunks * recordsPerChunk * bitsPerRecord) / 32);
}

function addTo(bits: Uint32Array, records: Uint8Array, at: number): void {
  let hash = numberAt(records, at);
  const step = numberAt(records, at + prefixBytes / 2) | 1;
  for (let probe = 0; probe < probes; probe++, hash = (hash + step) >>> 0) {
    const bit = bitOf(hash, bits);
    bits[bit >>> 5] = (bits[bit >>> 5] ?? 0) | (1 << (bit & 31));
  }
}

function mayContain(bits: Uint32Array, prefix: Uint8Array): boolean {
  let hash = numberAt(prefix, 0);
  const step = numberAt(prefix, prefixBytes / 2) | 1;
  for (let probe = 0; probe < probes; probe++, hash = (hash + step) >>> 0) {
    const bit = bitOf(hash, bits);
    if (((bits[bit >>> 5] ?? 0) & (1 << (bit & 31))) === 0) return false;
  }
  return true;
}

/** Spreads `hash`, a number below 2^32, over all bits. */
function bitOf(hash: number, bits: Uint32Array): number {
  return Math.floor((hash / 0x1_0000_0000) * bits.length * 32);
}

/** Four bytes of a record's hash. */
function numberAt(bytes: Uint8Array, at: number): number {
  return (
    (((bytes[at] ?? 0) << 24) | ((bytes[at + 1] ?? 0) << 16) | ((bytes[at + 2] ?? 0) << 8) | (bytes[at + 3] ?? 0)) >>> 0
  );
}
