import { compareBytes } from '@grapevine/shared/encoding/bytes.ts';
import type { Change, KeyRange, KeyValue, RawDatabase, Table } from './key-value.ts';
import { lowerBound } from './keys.ts';

interface Pending {
  readonly changes: readonly Change[];
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
}

/**
 * An ordered store in memory, for the simulator and for tests. The test controls its disk: after `hold`, writes stay
 * unflushed and invisible, and a crash loses them.
 */
export class MemoryKeyValue implements RawDatabase {
  spareBytes = Number.POSITIVE_INFINITY;
  readonly #tables = new Map<Table, KeyValue[]>();
  #pending: Pending[] = [];
  #held = false;

  get(table: Table, key: Uint8Array): Uint8Array | undefined {
    const pairs = this.#pairs(table);
    const pair = pairs[lowerBound(pairs, key)];
    return pair !== undefined && compareBytes(pair[0], key) === 0 ? pair[1] : undefined;
  }

  *range(table: Table, { from, to, reverse = false }: KeyRange): Generator<KeyValue> {
    const pairs = this.#pairs(table);
    const inside = pairs.slice(lowerBound(pairs, from), lowerBound(pairs, to));
    for (const pair of reverse ? inside.reverse() : inside) {
      // A corrupted key can lie among the keys of another range.
      if (compareBytes(pair[0], from) >= 0 && compareBytes(pair[0], to) < 0) yield pair;
    }
  }

  scan(table: Table): Iterable<KeyValue> {
    return this.#pairs(table);
  }

  count(table: Table): number {
    return this.#pairs(table).length;
  }

  async rewrite(table: Table, keeps: (record: KeyValue) => boolean): Promise<void> {
    const kept = this.#pairs(table).filter(keeps);
    this.#tables.delete(table);
    for (const [key, value] of kept) this.#apply({ table, key, value });
  }

  write(changes: Iterable<Change>): Promise<void> {
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    this.#pending.push({ changes: [...changes], resolve, reject });
    if (!this.#held) this.#flush();
    return promise;
  }

  reopen(): Promise<void> {
    return Promise.resolve();
  }

  /** Nothing remains of deleted values. */
  wipe(): Promise<void> {
    return Promise.resolve();
  }

  /** Values take no more space than they need. */
  pack(): Promise<void> {
    return Promise.resolve();
  }

  close(): Promise<void> {
    return Promise.resolve();
  }

  /** Replaces a record where it lies, as corruption does, even if its key is then out of order. */
  overwrite(table: Table, key: Uint8Array, corrupted: KeyValue | undefined): void {
    const replace = (pair: KeyValue): KeyValue | undefined => (compareBytes(pair[0], key) === 0 ? corrupted : pair);
    this.#tables.set(
      table,
      this.#pairs(table)
        .map(replace)
        .filter((pair) => pair !== undefined),
    );
  }

  /** Whether a write waits to be flushed. */
  get waiting(): boolean {
    return this.#pending.length > 0;
  }

  /** Stops flushing writes. */
  hold(): void {
    this.#held = true;
  }

  /** Flushes all waiting writes in order, and later writes immediately. */
  release(): void {
    this.#held = false;
    this.#flush();
  }

  /** Fails all waiting writes, like a full disk. Does not affect later writes. */
  fail(reason: Error): void {
    const pending = this.#pending;
    this.#pending = [];
    for (const { reject } of pending) reject(reason);
  }

  /** Returns the disk as a restarted process finds it. Unflushed writes are lost, and their promises never settle. */
  crash(): MemoryKeyValue {
    this.#pending = [];
    this.#held = true;
    return this.copy();
  }

  /** A copy of the flushed data. */
  copy(): MemoryKeyValue {
    const copy = new MemoryKeyValue();
    for (const [table, pairs] of this.#tables) copy.#tables.set(table, [...pairs]);
    return copy;
  }

  #flush(): void {
    const pending = this.#pending;
    this.#pending = [];
    for (const { changes, resolve } of pending) {
      for (const change of changes) this.#apply(change);
      resolve();
    }
  }

  #apply({ table, key, value }: Change): void {
    const pairs = this.#pairs(table);
    const at = lowerBound(pairs, key);
    const found = pairs[at];
    const replaced = found !== undefined && compareBytes(found[0], key) === 0 ? 1 : 0;
    // Copy keys and values like a disk does, because callers reuse their buffers.
    if (value === undefined) pairs.splice(at, replaced);
    else pairs.splice(at, replaced, [key.slice(), value.slice()]);
  }

  #pairs(table: Table): KeyValue[] {
    let pairs = this.#tables.get(table);
    if (pairs === undefined) {
      pairs = [];
      this.#tables.set(table, pairs);
    }
    return pairs;
  }
}
