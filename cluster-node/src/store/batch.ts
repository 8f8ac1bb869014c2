import { compareBytes } from '@grapevine/shared/encoding/bytes.ts';
import { ChangeMap } from './change-map.ts';
import type { Change, KeyRange, KeyValue, KeyValueReader, Table } from './key-value.ts';

/** Segments change only through `replaceSegments`, which checks the invariants. */
type PlainTable = Exclude<Table, 'segments'>;

/**
 * Changes that will be written in one transaction. Reads include these changes, so several segments can be projected
 * into one transaction. If a key is changed repeatedly, only the last value is written.
 */
export class Batch implements KeyValueReader {
  #base: KeyValueReader;
  readonly #changes = new Map<Table, ChangeMap>();

  constructor(base: KeyValueReader) {
    this.#base = base;
  }

  get(table: Table, key: Uint8Array): Uint8Array | undefined {
    const change = this.#changes.get(table)?.get(key);
    return change === undefined ? this.#base.get(table, key) : change.value;
  }

  put(table: PlainTable, key: Uint8Array, value: Uint8Array): void {
    this.add({ table, key, value });
  }

  delete(table: PlainTable, key: Uint8Array): void {
    this.add({ table, key, value: undefined });
  }

  deleteRange(table: PlainTable, range: KeyRange): void {
    for (const key of Array.from(this.range(table, range), ([key]) => Uint8Array.from(key))) this.delete(table, key);
  }

  add(change: Change): void {
    // `get` is twice as fast as `getOrInsertComputed`, and this runs for every change.
    const ofTable = this.#changes.get(change.table) ?? this.#changes.getOrInsert(change.table, new ChangeMap());
    ofTable.set(change);
  }

  *range(table: Table, range: KeyRange): Generator<KeyValue> {
    const order = range.reverse === true ? -1 : 1;
    const changed = this.changedIn(table, range);
    let next = 0;
    for (const pair of this.#base.range(table, range)) {
      let replaced = false;
      for (let change = changed[next]; change !== undefined; change = changed[++next]) {
        const distance = compareBytes(change.key, pair[0]) * order;
        if (distance > 0) break;
        if (distance === 0) replaced = true;
        if (change.value !== undefined) yield [change.key, change.value];
      }
      if (!replaced) yield pair;
    }
    for (const { key, value } of changed.slice(next)) {
      if (value !== undefined) yield [key, value];
    }
  }

  get isEmpty(): boolean {
    return this.#changes.size === 0;
  }

  /**
   * Replaces the reader on top of which the changes lie. The new reader must contain the same data as the old reader.
   */
  rebase(base: KeyValueReader): void {
    this.#base = base;
  }

  changes(): Change[] {
    const all: Change[] = [];
    for (const ofTable of this.#changes.values()) for (const change of ofTable.values()) all.push(change);
    return all;
  }

  changesTo(table: Table): Iterable<Change> {
    return this.#changes.get(table)?.values() ?? [];
  }

  /** The changes inside `range`, in its order. */
  changedIn(table: Table, range: KeyRange): Change[] {
    const inside = this.#changes.get(table)?.between(range.from, range.to) ?? [];
    return range.reverse === true ? inside.reverse() : inside;
  }
}
