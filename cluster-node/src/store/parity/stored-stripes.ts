import { compareBytes, equalBytes } from '@grapevine/shared/encoding/bytes.ts';
import type { Change, ScannedReader, Table } from '../key-value.ts';
import { lastKey, successor } from '../keys.ts';
import { Stripe, stripeKey } from './stripe.ts';

/**
 * Marks that all stripes have been built, and names their format version. Its key sorts after the keys of all stripes.
 */
export const completeMark: Change = { table: 'parity', key: Uint8Array.of(0xfe), value: Uint8Array.of(1) };

/**
 * Stripes of one table in memory, usually 1.5 KB each. A larger cache costs the garbage collector more time than it
 * saves when reads are scattered over a large table.
 */
const maxCached = 512;

/**
 * Whether a search wants the stripe that covers a key (`at`), or the stripe that covers the keys just before that key
 * (`before`).
 */
export type Side = 'at' | 'before';

/** Finds the stripes of a database. */
export class StoredStripes {
  readonly #database: ScannedReader;
  /** In the order of their keys. */
  readonly #cached = new Map<Table, Stripe[]>();
  #isWriting = false;

  constructor(database: ScannedReader) {
    this.#database = database;
  }

  areComplete(): boolean {
    return this.#database.get('parity', completeMark.key)?.[0] === completeMark.value?.[0];
  }

  /**
   * Reads all stripes, and returns whether all are intact and in order. A corrupted key can misdirect LMDB's search, so
   * a write may have left an outdated stripe in place beside the corrupted stripe.
   */
  areSound(): boolean {
    let previous: Uint8Array = new Uint8Array(0);
    for (const record of this.#database.scan('parity')) {
      const [key] = record;
      if (compareBytes(previous, key) >= 0) return false;
      if (Stripe.decode(record) === undefined && !equalBytes(key, completeMark.key)) return false;
      previous = key;
    }
    return true;
  }

  /** Like `read`, but from memory if possible. Do not change the result. */
  find(table: Table, key: Uint8Array, side: Side = 'at'): Stripe | undefined {
    const cached = this.#cachedOf(table);
    const known = cached[countBefore(cached, key, side)];
    if (known !== undefined && isAtOrBefore(known.from, key, side)) return known;
    const stripe = this.read(table, key, side);
    if (stripe !== undefined && !this.#isWriting) this.#remember(stripe);
    return stripe;
  }

  /** Returns undefined if the stripe is corrupted or missing. */
  read(table: Table, key: Uint8Array, side: Side = 'at'): Stripe | undefined {
    const from = stripeKey(table, side === 'at' ? successor(key) : key);
    const [record] = this.#database.range('parity', { from, to: lastKey });
    const stripe = record && Stripe.decode(record);
    if (stripe?.table !== table) return undefined;
    return isAtOrBefore(stripe.from, key, side) && !isAtOrBefore(stripe.to, key, side) ? stripe : undefined;
  }

  /**
   * Runs a write, which gets the stripes that it changes from `take`. Reads can see the write before it resolves, so no
   * stripe enters the cache meanwhile.
   */
  async during(write: () => Promise<void>): Promise<void> {
    this.#isWriting = true;
    try {
      await write();
    } finally {
      this.#isWriting = false;
    }
  }

  /**
   * Removes a stripe from the cache, and reads it from the database. A write that used the cached version would not
   * notice a corrupted key of the stored version, and would leave that version behind.
   */
  take(table: Table, key: Uint8Array): Stripe | undefined {
    const cached = this.#cachedOf(table);
    const at = countBefore(cached, key, 'at');
    if (cached[at]?.covers(key) === true) cached.splice(at, 1);
    return this.read(table, key);
  }

  forget(): void {
    this.#cached.clear();
  }

  #remember(stripe: Stripe): void {
    const cached = this.#cachedOf(stripe.table);
    if (cached.length === maxCached) cached.length = 0;
    cached.splice(countBefore(cached, stripe.from, 'at'), 0, stripe);
  }

  #cachedOf(table: Table): Stripe[] {
    return this.#cached.get(table) ?? this.#cached.getOrInsert(table, []);
  }
}

/** Whether a bound of a stripe lies at or before the position that the search wants. */
function isAtOrBefore(bound: Uint8Array, key: Uint8Array, side: Side): boolean {
  const order = compareBytes(bound, key);
  return side === 'at' ? order <= 0 : order < 0;
}

function countBefore(stripes: readonly Stripe[], key: Uint8Array, side: Side): number {
  let low = 0;
  let high = stripes.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (isAtOrBefore(stripes[middle]?.to ?? lastKey, key, side)) low = middle + 1;
    else high = middle;
  }
  return low;
}
