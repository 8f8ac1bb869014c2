/**
 * A *stripe* describes the records in a short range of a table's keys. The stripes of a table cover all its possible
 * keys, so they also prove that a record is absent. They are stored in the table `parity`:
 *
 * ```
 * table u8 · to  →  checksum u32 · length u16 · from · count u16 · (keySum u32 · recordSum u32) × count · parity
 * ```
 *
 * All sums are CRC-32. The parity is odd: it is the inverted XOR of the records, each as `keyLength u16 · valueLength
 * u32 · key · value`, without the bytes 0xff at its end. If one record is missing, the parity and all other records of
 * the stripe yield that record.
 */
import { compareBytes, copyOf } from '@grapevine/shared/encoding/bytes.ts';
import { pooledBytes } from '@grapevine/shared/encoding/pooled-bytes.ts';
import { type Change, type KeyValue, type Table, tables } from '../key-value.ts';
import { lastKey } from '../keys.ts';
import { sumOf } from './checksum.ts';

/** The two lengths before a record in the parity. */
const headerBytes = 6;
/** The value of each byte of the parity while a stripe has no records. */
const blank = 0xff;
const noParity = new Uint8Array(0);

export class Stripe {
  readonly table: Table;
  /** The stripe covers the keys from `from` (inclusive) to `to` (exclusive). */
  readonly from: Uint8Array;
  to: Uint8Array;
  /** The same index in both arrays belongs to one record. The records are in no particular order. */
  readonly #keySums: number[] = [];
  readonly #recordSums: number[] = [];
  #parity: Uint8Array = noParity;

  constructor(table: Table, from: Uint8Array, to: Uint8Array, records: readonly KeyValue[] = []) {
    this.table = table;
    this.from = from;
    this.to = to;
    for (const [key, value] of records) this.add(key, value);
  }

  /** Returns undefined if the record is corrupted. The stripe shares the bytes of `value`, so do not change it. */
  static decode([key, value]: KeyValue): Stripe | undefined {
    const table = tables[key[0] ?? -1];
    if (table === undefined || value.length < 4) return undefined;
    const fields = new DataView(value.buffer, value.byteOffset, value.length);
    const part = (start: number, end: number) => new Uint8Array(value.buffer, value.byteOffset + start, end - start);
    if (fields.getInt32(0) !== sumOf(part(4, value.length), sumOf(key))) return undefined;
    const fromEnd = 6 + fields.getUint16(4);
    const sumsEnd = fromEnd + 2 + 8 * fields.getUint16(fromEnd);
    const stripe = new Stripe(table, part(6, fromEnd), copyOf(key, 1));
    for (let at = fromEnd + 2; at < sumsEnd; at += 8) {
      stripe.#keySums.push(fields.getInt32(at));
      stripe.#recordSums.push(fields.getInt32(at + 4));
    }
    stripe.#parity = part(sumsEnd, value.length);
    return stripe;
  }

  /** The change that stores this stripe. */
  encode(): Change {
    const key = stripeKey(this.table, this.to);
    const parity = this.#parity.subarray(0, this.#parity.findLastIndex((byte) => byte !== blank) + 1);
    const value = pooledBytes(8 + this.from.length + 8 * this.count + parity.length);
    const fields = new DataView(value.buffer, value.byteOffset, value.length);
    fields.setUint16(4, this.from.length);
    value.set(this.from, 6);
    fields.setUint16(6 + this.from.length, this.count);
    for (let i = 0, at = 8 + this.from.length; i < this.count; i++, at += 8) {
      fields.setInt32(at, this.#keySums[i] ?? 0);
      fields.setInt32(at + 4, this.#recordSums[i] ?? 0);
    }
    value.set(parity, value.length - parity.length);
    fields.setInt32(0, sumOf(value.subarray(4), sumOf(key)));
    return { table: 'parity', key, value };
  }

  get count(): number {
    return this.#keySums.length;
  }

  get isLast(): boolean {
    return compareBytes(this.to, lastKey) === 0;
  }

  /** The stripe's name in error messages and log lines. */
  get name(): string {
    return `${this.table}/${this.from.toHex()}`;
  }

  covers(key: Uint8Array): boolean {
    return compareBytes(this.from, key) <= 0 && compareBytes(key, this.to) < 0;
  }

  /** False proves that there is no record with this key. */
  mayHave(key: Uint8Array): boolean {
    return this.#keySums.includes(sumOf(key));
  }

  has(key: Uint8Array, value: Uint8Array): boolean {
    return this.#positionOf(key, value) !== -1;
  }

  add(key: Uint8Array, value: Uint8Array): void {
    const keySum = sumOf(key);
    this.#keySums.push(keySum);
    this.#recordSums.push(sumOf(value, keySum));
    this.#toggle(key, value);
  }

  /** Throws unless the stripe has the record. */
  remove(key: Uint8Array, value: Uint8Array): void {
    const at = this.#positionOf(key, value);
    if (at === -1) throw new RangeError(`Expected the record ${key.toHex()} in the stripe ${this.name}.`);
    this.#keySums.splice(at, 1);
    this.#recordSums.splice(at, 1);
    this.#toggle(key, value);
  }

  /** Takes over the keys and records of the stripe that begins at this stripe's end. */
  absorb(next: Stripe): void {
    this.to = next.to;
    this.#keySums.push(...next.#keySums);
    this.#recordSums.push(...next.#recordSums);
    this.#widen(next.#parity.length);
    xorInto(this.#parity, 0, next.#parity, blank);
  }

  /**
   * Computes the one record of the stripe that is not among `others`. Returns undefined if more than one record is
   * missing.
   */
  missingBeside(others: readonly KeyValue[]): KeyValue | undefined {
    if (others.length !== this.count - 1) return undefined;
    const rest = new Stripe(this.table, this.from, this.from, others);
    rest.absorb(this);
    const read = (start: number, length: number): Uint8Array<ArrayBuffer> =>
      Uint8Array.from({ length }, (_, i) => (rest.#parity[start + i] ?? blank) ^ blank);
    const header = new DataView(read(0, headerBytes).buffer);
    const key = read(headerBytes, header.getUint16(0));
    if (!this.mayHave(key)) return undefined;
    const value = read(headerBytes + key.length, header.getUint32(2));
    return this.has(key, value) ? [key, value] : undefined;
  }

  #positionOf(key: Uint8Array, value: Uint8Array): number {
    const keySum = sumOf(key);
    const recordSum = sumOf(value, keySum);
    let at = this.#keySums.indexOf(keySum);
    while (at !== -1 && this.#recordSums[at] !== recordSum) at = this.#keySums.indexOf(keySum, at + 1);
    return at;
  }

  /** Adds a record to the parity, or takes it out again. */
  #toggle(key: Uint8Array, value: Uint8Array): void {
    this.#widen(headerBytes + key.length + value.length);
    lengths.writeUInt16BE(key.length, 0);
    lengths.writeUInt32BE(value.length, 2);
    xorInto(this.#parity, 0, lengths);
    xorInto(this.#parity, headerBytes, key);
    xorInto(this.#parity, headerBytes + key.length, value);
  }

  #widen(length: number): void {
    if (length <= this.#parity.length) return;
    const wider = pooledBytes(length).fill(blank);
    wider.set(this.#parity);
    this.#parity = wider;
  }
}

const lengths = Buffer.alloc(headerBytes);

/** The key of the stripe that ends at `to`. */
export function stripeKey(table: Table, to: Uint8Array): Uint8Array {
  const key = pooledBytes(1 + to.length);
  key[0] = tables.indexOf(table);
  key.set(to, 1);
  return key;
}

function xorInto(target: Uint8Array, start: number, bytes: Uint8Array, mask = 0): void {
  for (let i = 0; i < bytes.length; i++) target[start + i] = (target[start + i] ?? 0) ^ (bytes[i] ?? 0) ^ mask;
}
