import { compareBytes, equalBytes } from '@grapevine/shared/encoding/bytes.ts';
import type { KeyRange, KeyValue, KeyValueReader, ScannedReader, Table } from '../key-value.ts';
import { firstKey, lastKey, lowerBound, positionKey } from '../keys.ts';
import { type Side, StoredStripes } from './stored-stripes.ts';
import type { Stripe } from './stripe.ts';
import { isStriped, matches, recordsAt, recoverRecords, stripedTables } from './striped-records.ts';

export interface Findings {
  /** The records of a stripe are corrupted, and the reader has computed the original records. */
  corrected(stripe: Stripe): void;
  /** Several records of a stripe are lost. Unless this throws, the reader returns the remaining records. */
  lost(stripe: Stripe): void;
  /** A stripe itself is corrupted, so the reader checks nothing from now on. */
  stripesCorrupted(): void;
}

const unreported: Findings = { corrected: () => {}, lost: () => {}, stripesCorrupted: () => {} };

/** Stripes whose records stay in memory, about 10 KB each. Most ranges are short, and at the ends of busy topics. */
const maxRemembered = 256;

/** Returns the records as they were written, even if one record per stripe is corrupted or missing. */
export class CheckedReader implements KeyValueReader {
  readonly stripes: StoredStripes;
  readonly #database: ScannedReader;
  readonly #findings: Findings;
  readonly #remembered = new Map<Stripe, readonly KeyValue[]>();
  /** A recovery can read a whole table, so the reads until the repair share one recovery. */
  readonly #recovered = new WeakMap<Stripe, readonly KeyValue[]>();
  #hasStripes: boolean;

  constructor(database: ScannedReader, findings = unreported) {
    this.#database = database;
    this.#findings = findings;
    this.stripes = new StoredStripes(database);
    this.#hasStripes = this.stripes.areComplete();
    this.#hasStripes &&= this.#areStripesCurrent();
  }

  /** Without stripes, the reader returns the records as they are stored. */
  get hasStripes(): boolean {
    return this.#hasStripes;
  }

  /** Call this when all stripes have been rewritten. */
  trustStripes(): void {
    this.stripes.forget();
    this.#hasStripes = true;
  }

  distrustStripes(): void {
    if (!this.#hasStripes) return;
    this.#hasStripes = false;
    this.#findings.stripesCorrupted();
  }

  get(table: Table, key: Uint8Array): Uint8Array | undefined {
    const stripe = this.stripeAt(table, key);
    return stripe === undefined ? this.#database.get(table, key) : this.valueIn(stripe, key);
  }

  range(table: Table, range: KeyRange): Iterable<KeyValue> {
    return isStriped(table) ? this.#checkedRange(table, range) : this.#database.range(table, range);
  }

  /** Returns undefined if the key has no stripe that can be trusted. */
  stripeAt(table: Table, key: Uint8Array, side?: Side): Stripe | undefined {
    if (!this.#hasStripes || !isStriped(table) || key.length === 0) return undefined;
    const stripe = this.stripes.find(table, key, side);
    if (stripe === undefined) this.distrustStripes();
    return stripe;
  }

  /** Like `stripeAt`, for a write that changes the stripe. */
  takeStripe(table: Table, key: Uint8Array): Stripe | undefined {
    const stripe = this.#hasStripes ? this.stripes.take(table, key) : undefined;
    if (stripe === undefined) this.distrustStripes();
    return stripe;
  }

  /** Like `get`, for a key that the stripe covers. */
  valueIn(stripe: Stripe, key: Uint8Array): Uint8Array | undefined {
    const stored = this.#database.get(stripe.table, key);
    if (stored === undefined ? !stripe.mayHave(key) : stripe.has(key, stored)) return stored;
    // Two keys can have the same sum, so only the whole stripe tells whether this is corruption.
    const records = this.#readRecords(stripe);
    if (records === undefined) return stored;
    const value = records.find(([other]) => equalBytes(other, key))?.[1];
    // Corruption of the database's own tree can mislead a search although all records are sound.
    if (value !== undefined || stored !== undefined) this.#findings.corrected(stripe);
    return value && new Uint8Array(value);
  }

  /** The true records of a stripe, in order. Returns undefined if the stripes turn out to be corrupted. */
  #readRecords(stripe: Stripe): readonly KeyValue[] | undefined {
    const stored = recordsAt(this.#database, stripe);
    if (matches(stripe, stored)) return stored;
    if (!this.#recovered.has(stripe) && !this.stripes.areSound()) {
      this.distrustStripes();
      return undefined;
    }
    const records = this.#recovered.getOrInsertComputed(stripe, () => recoverRecords(this.#database, stripe));
    if (records.length === stripe.count) this.#findings.corrected(stripe);
    else this.#findings.lost(stripe);
    return records;
  }

  /**
   * Compares one stripe after another with its records, both from the database, and yields whether they match. Writes
   * may come between two steps. A dry run reports no findings.
   */
  *checkAll(dryRun: boolean): Generator<boolean> {
    for (const table of stripedTables) {
      for (let from: Uint8Array = firstKey; this.#hasStripes && !equalBytes(from, lastKey);) {
        const stripe = this.stripes.read(table, from);
        if (stripe === undefined) {
          if (!dryRun) this.distrustStripes();
          yield false;
          return;
        }
        const isSound = matches(stripe, recordsAt(this.#database, stripe));
        if (!isSound && !dryRun) this.#readRecords(stripe);
        from = stripe.to;
        yield isSound;
      }
    }
  }

  /**
   * Releases before 0.7.0 do not update the stripes, but they change the journal's position. So a position that does
   * not match its stripe usually means that all stripes are outdated. It is treated as corruption only if it is the
   * only record that differs.
   */
  #areStripesCurrent(): boolean {
    const stripe = this.stripes.read('meta', positionKey);
    if (stripe === undefined) return false;
    const position = this.#database.get('meta', positionKey);
    if (position === undefined || stripe.has(positionKey, position)) return true;
    const stored = recordsAt(this.#database, stripe);
    if (stored.length !== stripe.count || stored.filter((record) => !stripe.has(...record)).length > 1) return false;
    const [, second] = this.checkAll(true).filter((isSound) => !isSound);
    return second === undefined;
  }

  *#checkedRange(table: Table, range: KeyRange): Generator<KeyValue> {
    const { reverse = false } = range;
    let from = range.from.length === 0 ? firstKey : range.from;
    let to = compareBytes(range.to, lastKey) > 0 ? lastKey : range.to;
    while (compareBytes(from, to) < 0) {
      const stripe = reverse ? this.stripeAt(table, to, 'before') : this.stripeAt(table, from);
      const records = stripe && this.#recordsOf(stripe);
      if (stripe === undefined || records === undefined) {
        return yield* this.#database.range(table, { from, to, reverse });
      }
      const inside = records.slice(lowerBound(records, from), lowerBound(records, to));
      yield* reverse ? inside.reverse() : inside;
      if (reverse) to = stripe.from;
      else from = stripe.to;
    }
  }

  #recordsOf(stripe: Stripe): readonly KeyValue[] | undefined {
    const known = this.#remembered.get(stripe);
    if (known !== undefined) return known;
    const records = this.#readRecords(stripe);
    if (this.#remembered.size === maxRemembered) this.#remembered.clear();
    if (records !== undefined) this.#remembered.set(stripe, records);
    return records;
  }
}
