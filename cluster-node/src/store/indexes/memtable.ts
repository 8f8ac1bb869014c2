import {
  compareAt,
  copyRecord,
  type IndexedPosition,
  prefixBytes,
  recordBytes,
  writeRecord,
} from './position-record.ts';

/** Keeps at least half of the slots free, so that searches for a free slot stay short. */
const slotsPerRecord = 2;
/** The largest capacity of a `Memtable`, because its slots have 16 bits. */
export const maxMemtableRecords = 32_768;

/** The newest records of an index, in a hash table of fixed size. Typed arrays cost the garbage collector nothing. */
export class Memtable {
  readonly #records: Uint8Array;
  /** Open addressing: 1 + the number of a record, or 0. */
  readonly #slots: Uint16Array;
  #size = 0;

  /** `capacity` is the maximum number of records: a power of two up to `maxMemtableRecords`. */
  constructor(capacity: number) {
    this.#records = new Uint8Array(capacity * recordBytes);
    this.#slots = new Uint16Array(capacity * slotsPerRecord);
  }

  get size(): number {
    return this.#size;
  }

  /** Adds the record of `hash`. Throws `RangeError` if the table is full. */
  add(hash: Uint8Array, position: IndexedPosition): void {
    const at = this.#size * recordBytes;
    if (at >= this.#records.length) throw new RangeError(`A memtable of ${this.#size} records is full.`);
    writeRecord(this.#records, at, hash, position);
    this.#size += 1;
    let slot = this.#firstSlot(hash);
    while (this.#slots[slot] !== 0) slot = this.#nextSlot(slot);
    this.#slots[slot] = this.#size;
  }

  /** The records that start with `prefix`. */
  find(prefix: Uint8Array): Uint8Array[] {
    const found: Uint8Array[] = [];
    for (let slot = this.#firstSlot(prefix); ; slot = this.#nextSlot(slot)) {
      const number = this.#slots[slot] ?? 0;
      if (number === 0) return found;
      const at = (number - 1) * recordBytes;
      if (compareAt(this.#records, at, prefix, 0, prefixBytes) === 0) {
        found.push(this.#records.subarray(at, at + recordBytes));
      }
    }
  }

  /** All records in order, concatenated. */
  sorted(): Uint8Array {
    const sorted = new Uint8Array(this.#size * recordBytes);
    const from = new Uint32Array(this.#records.buffer);
    const to = new Uint32Array(sorted.buffer);
    let count = 0;
    for (let slot = 0; slot < this.#slots.length; slot++) {
      const number = (this.#slots[slot] ?? 0) - 1;
      if (number === -1) continue;
      let position = count++;
      // Insertion sort. It hardly moves anything, because most records are in their first slot or close to it.
      for (
        ;
        position > 0 &&
        compareAt(sorted, (position - 1) * recordBytes, this.#records, number * recordBytes, recordBytes) > 0;
        position--
      ) {
        copyRecord(to, position - 1, to, position);
      }
      copyRecord(from, number, to, position);
    }
    return sorted;
  }

  /** Records begin with a hash, so their first bits are evenly distributed. Slots are in the order of these bits. */
  #firstSlot(prefix: Uint8Array): number {
    return ((((prefix[0] ?? 0) << 8) | (prefix[1] ?? 0)) * this.#slots.length) >>> 16;
  }

  #nextSlot(slot: number): number {
    return (slot + 1) & (this.#slots.length - 1);
  }
}
