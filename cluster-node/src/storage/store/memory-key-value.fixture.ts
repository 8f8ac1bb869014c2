import { compareBytes } from '@grapevine/shared/encoding/bytes.ts';
import type { Change, Database, KeyRange, KeyValue, Table } from './key-value.ts';

interface Pending {
  readonly changes: readonly Change[];
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
}

/**
 * An ordered store in memory, for the simulator and for tests. The test controls its disk: after `hold`, writes stay
 * unflushed and invisible, and a crash loses them.
 */
export class MemoryKeyValue implements Database {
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
    yield* reverse ? inside.reverse() : inside;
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

  /** Whether a write waits to be flushed. */
  get waiting(): boolean {
    return this.#pending.length > 0;
  }

  /** Stops flushing writes. */
  hold(): void {
    this.#held = true;
  }

  /** Flushes all waiting writes in order, and later ones immediately. */
  release(): void {
    this.#held = false;
    this.#flush();
  }

  /** Fails all waiting writes, like a full disk. Does not affect later ones. */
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

/** Index of the first pair whose key is not less than `key`. */
function lowerBound(pairs: readonly KeyValue[], key: Uint8Array): number {
  let low = 0;
  let high = pairs.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    const pair = pairs[middle];
    if (pair !== undefined && compareBytes(pair[0], key) < 0) low = middle + 1;
    else high = middle;
  }
  return low;
}
