import { randomInt } from 'node:crypto';
import { compareBytes, equalBytes } from '@grapevine/shared/encoding/bytes.ts';
import type { Change } from './key-value.ts';

/**
 * The hash has a random seed, because clients choose parts of keys and must not know which keys collide. Neither the
 * results nor their order depend on the seed.
 */
const seed = randomInt(2 ** 30);

/** Sorting the keys takes about as long as this many searches through all of them. Most maps see fewer searches. */
const searchesPerSort = 16;

/**
 * The newest change of each key. Turning keys into texts for a `Map` would take several times as long as hashing their
 * bytes.
 */
export class ChangeMap {
  /**
   * The changes by *slot*. A key's slot is its hash or, after a collision, the next free number. Nothing is deleted, so
   * a search for a key can end at the first free number.
   */
  readonly #changes = new Map<number, Change>();
  /** Slots in the order of their keys. */
  #sorted: number[] = [];
  /** The slots that were added since the last sort; undefined until the first sort. */
  #unsorted: number[] | undefined;
  #searches = 0;

  get(key: Uint8Array): Change | undefined {
    return this.#changes.get(this.#slotOf(key));
  }

  set(change: Change): void {
    const slot = this.#slotOf(change.key);
    if (this.#unsorted !== undefined && !this.#changes.has(slot)) this.#unsorted.push(slot);
    this.#changes.set(slot, change);
  }

  /** In the order in which their keys were first changed. */
  values(): Iterable<Change> {
    return this.#changes.values();
  }

  /** The changes with keys from `from` (inclusive) to `to` (exclusive), in the order of their keys. */
  between(from: Uint8Array, to: Uint8Array): Change[] {
    if (this.#unsorted?.length !== 0 && ++this.#searches % searchesPerSort === 0) {
      const slots = [...this.#sorted, ...(this.#unsorted ?? this.#changes.keys())];
      this.#sorted = slots.sort((a, b) => compareBytes(this.#at(a).key, this.#at(b).key));
      this.#unsorted = [];
    }
    const inside = this.#sorted.slice(this.#sortedBefore(from), this.#sortedBefore(to)).map((slot) => this.#at(slot));
    for (const change of this.#unsorted?.map((slot) => this.#at(slot)) ?? this.#changes.values()) {
      if (compareBytes(change.key, from) >= 0 && compareBytes(change.key, to) < 0) inside.push(change);
    }
    return inside.sort((a, b) => compareBytes(a.key, b.key));
  }

  /** How many of the sorted keys are less than `key`. */
  #sortedBefore(key: Uint8Array): number {
    let low = 0;
    let high = this.#sorted.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (compareBytes(this.#at(this.#sorted[middle] ?? -1).key, key) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #at(slot: number): Change {
    const change = this.#changes.get(slot);
    if (change === undefined) throw new RangeError(`Expected a change in slot ${slot}.`);
    return change;
  }

  #slotOf(key: Uint8Array): number {
    for (let slot = hashOf(key); ; slot++) {
      const found = this.#changes.get(slot);
      if (found === undefined || equalBytes(found.key, key)) return slot;
    }
  }
}

/** The hash has 30 bits, which V8 stores without allocating. */
function hashOf(key: Uint8Array): number {
  let hash = seed;
  for (let i = 0; i < key.length; i++) {
    hash = Math.imul(hash ^ (key[i] ?? 0), 0x9e3779b1);
    hash ^= hash >>> 15;
  }
  return hash >>> 2;
}
