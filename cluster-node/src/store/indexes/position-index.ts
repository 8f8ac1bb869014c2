import type { Batch } from '../batch.ts';
import type { KeyValueReader } from '../key-value.ts';
import { InverseIndex } from './inverse-index.ts';
import { Memtable, maxMemtableRecords } from './memtable.ts';
import { type IndexedPosition, positionInRecord, prefixBytes } from './position-record.ts';
import { isManifestReadable, isManifestSound, rebuildManifest } from './repair-manifest.ts';
import { RunFilters } from './run-filters.ts';
import { findInRuns } from './run-search.ts';
import { addRun, mergeRuns } from './sorted-runs.ts';

/**
 * An index from the first bytes of a hash to positions in the logs. The newest records are in memory, the older records
 * in sorted runs. Results are only candidates: different hashes may begin alike, and a record may belong to a commit
 * that is not flushed yet.
 */
export class PositionIndex {
  readonly #index: number;
  readonly #capacity: number;
  readonly #filters: RunFilters | undefined;
  #inverse: InverseIndex | undefined;
  #recent: Memtable;
  /** Records that pending transactions write to disk. They are kept for reads until the transactions are visible. */
  #flushing: { readonly flush: number; readonly memtable: Memtable }[] = [];

  /**
   * `index` is the index's number in the table `runs`, and `capacity` the number of records between two flushes (see
   * `Memtable`). `mostlyNew`: most searches are for hashes that the index does not have. Filters then save reading the
   * runs, but the filters have to be built from the runs after every start.
   */
  constructor(index: number, capacity: number, { mostlyNew }: { readonly mostlyNew: boolean }) {
    this.#index = index;
    this.#capacity = capacity;
    this.#filters = mostlyNew ? new RunFilters(index) : undefined;
    this.#recent = new Memtable(capacity);
  }

  /** The number of records that no flush has taken yet. */
  get recentRecords(): number {
    return this.#recent.size;
  }

  add(hash: Uint8Array, position: IndexedPosition): void {
    this.#recent.add(hash, position);
  }

  /** Prepares for a search for every message. The runs must not change afterwards. */
  invert(reader: KeyValueReader): void {
    this.#inverse = InverseIndex.read(reader, this.#index);
  }

  /**
   * Returns each position once, although memory and several runs can have the same record. `expected` affects only the
   * speed: after `invert`, it usually saves the search of the runs.
   */
  find(reader: KeyValueReader, hash: Uint8Array, expected?: IndexedPosition): IndexedPosition[] {
    const positions = this.#search(reader, hash, expected);
    if (positions.length < 2) return positions;
    return [...new Map(positions.map((position) => [`${position.ordinal}/${position.seq}`, position])).values()];
  }

  #search(reader: KeyValueReader, hash: Uint8Array, expected: IndexedPosition | undefined): IndexedPosition[] {
    const prefix = hash.subarray(0, prefixBytes);
    const memtables = [this.#recent, ...this.#flushing.map(({ memtable }) => memtable)];
    const recent = memtables.flatMap((memtable) => memtable.find(prefix));
    if (expected !== undefined && this.#inverse?.hasOnly(prefix, expected))
      return [...recent.map(positionInRecord), expected];
    // The filters know only flushed runs, but the records of later runs are still in memory.
    if (this.#filters?.excludesAll(prefix) === true) return recent.map(positionInRecord);
    return [...recent, ...findInRuns(reader, this.#index, prefix, this.#filters)].map(positionInRecord);
  }

  /** Writes the records in memory to a run, and merges runs to keep up. The number `flush` must ascend. */
  flush(batch: Batch, flush: number): void {
    // Otherwise no message could be committed until the scrub has found the corruption.
    if (!isManifestReadable(batch, this.#index)) this.repairManifest(batch);
    addRun(batch, this.#index, this.#recent.sorted());
    mergeRuns(batch, this.#index, this.#capacity);
    this.#flushing.push({ flush, memtable: this.#recent });
    this.#recent = new Memtable(this.#capacity);
  }

  /** Rebuilds the manifest if it is corrupted, and returns whether it was corrupted. A flush has to follow then. */
  repairManifest(batch: Batch): boolean {
    if (isManifestSound(batch, this.#index)) return false;
    rebuildManifest(batch, this.#index, this.#capacity);
    this.#filters?.clear();
    return true;
  }

  /** Drops the records of flushes up to `flush`, which are visible in `flushed` now. */
  settle(flush: number, flushed: KeyValueReader): void {
    while (this.#flushing[0] !== undefined && this.#flushing[0].flush <= flush) {
      this.#flushing.shift();
      this.#filters?.noteFlush();
    }
    this.extendFilters(flushed);
  }

  /**
   * Builds a part of the filters that are missing after a start, which costs about as much as three searches without
   * filters. Each commit does so too, but a start can search thousands of times before its first commit.
   */
  extendFilters(flushed: KeyValueReader): void {
    this.#filters?.extend(flushed);
  }

  /** Drops all records in memory. Until the next flush, `maxMemtableRecords` fit, whatever the capacity is. */
  clear(): void {
    this.#recent = new Memtable(maxMemtableRecords);
    this.#flushing = [];
    this.#filters?.clear();
  }
}
