import { Batch } from '../batch.ts';
import { unlessCorrupted } from '../corruption.ts';
import type { KeyValueReader } from '../key-value.ts';
import { compareAt, type IndexedPosition, positionInRecord, prefixBytes, recordBytes } from './position-record.ts';
import { mergedRecords } from './sorted-runs.ts';

/** Log positions in one array. The pruned ranges of a log must take no memory. */
const positionsPerPage = 1_024;
/**
 * The most arrays in memory. They take 256 MiB, and cover 67 million messages. Callers search the runs for any
 * additional messages.
 */
const maxPages = 65_536;

/**
 * The runs of an index the other way round: from a log position to the checksum of its hash. One pass over the runs
 * replaces a search of all runs per message. The inverse index takes four bytes per message, and does not follow later
 * changes.
 */
export class InverseIndex {
  /** By ordinal, and by the number of the page in its log. A position without a checksum has 0. */
  readonly #pages = new Map<number, Map<number, Uint32Array>>();
  #pageCount = 0;

  /** Returns undefined if a run is unreadable or out of order, because only a search then shows what can be found. */
  static read(reader: KeyValueReader, index: number): InverseIndex | undefined {
    const inverse = new InverseIndex();
    const isSound = unlessCorrupted(() => inverse.#addAll(mergedRecords(new Batch(reader), index)));
    return isSound === true ? inverse : undefined;
  }

  /** Whether a search of the runs for `hash` finds this position and no other position. False if that is unknown. */
  hasOnly(hash: Uint8Array, { ordinal, seq }: IndexedPosition): boolean {
    const page = this.#pages.get(ordinal)?.get(Math.floor(seq / positionsPerPage));
    const checksum = page?.[seq % positionsPerPage];
    return checksum !== 0 && checksum === checksumOf(hash);
  }

  /** Leaves out the hashes with several positions. Returns whether the records are in order. */
  #addAll(records: Iterable<Uint8Array>): boolean {
    let previous: Uint8Array | undefined;
    for (const record of records) {
      const order = previous === undefined ? -1 : compareAt(previous, 0, record, 0, recordBytes);
      if (order > 0) return false;
      // The inputs and the output of a merge that is under way have some records in common.
      if (order === 0) continue;
      if (previous !== undefined && compareAt(previous, 0, record, 0, prefixBytes) === 0) {
        this.#set(positionInRecord(previous), 0);
      } else {
        this.#set(positionInRecord(record), checksumOf(record));
      }
      previous = record;
    }
    return true;
  }

  #set({ ordinal, seq }: IndexedPosition, checksum: number): void {
    const pages = this.#pages.get(ordinal) ?? this.#pages.getOrInsert(ordinal, new Map());
    const number = Math.floor(seq / positionsPerPage);
    if (!pages.has(number) && this.#pageCount < maxPages) {
      pages.set(number, new Uint32Array(positionsPerPage));
      this.#pageCount += 1;
    }
    const page = pages.get(number);
    if (page !== undefined) page[seq % positionsPerPage] = checksum;
  }
}

/** FNV-1a of the indexed start of a hash. With a plain XOR, two flipped bits could cancel each other. */
function checksumOf(hash: Uint8Array): number {
  let checksum = 0x811c_9dc5;
  for (let i = 0; i < prefixBytes; i++) checksum = Math.imul(checksum ^ (hash[i] ?? 0), 0x0100_0193);
  return checksum >>> 0;
}
