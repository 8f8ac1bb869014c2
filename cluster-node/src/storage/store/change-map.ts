import { randomInt } from 'node:crypto';
import { equalBytes } from '@grapevine/shared/log/bytes.ts';
import type { Change } from './key-value.ts';

/** Clients choose parts of keys, so they must not know which ones collide. Neither results nor their order depend on it. */
const seed = randomInt(2 ** 30);

/** The newest change of each key. Turning keys into texts for a `Map` would take several times as long as hashing their bytes. */
export class ChangeMap {
  /** By the hash of the key, or the next free number after it. Nothing is deleted, so a free number ends a search. */
  readonly #changes = new Map<number, Change>();

  get(key: Uint8Array): Change | undefined {
    return this.#changes.get(this.#slotOf(key));
  }

  set(change: Change): void {
    this.#changes.set(this.#slotOf(change.key), change);
  }

  /** In the order in which their keys were first changed. */
  values(): Iterable<Change> {
    return this.#changes.values();
  }

  #slotOf(key: Uint8Array): number {
    for (let slot = hashOf(key); ; slot++) {
      const found = this.#changes.get(slot);
      if (found === undefined || equalBytes(found.key, key)) return slot;
    }
  }
}

/** Has 30 bits, which V8 stores without allocating. */
function hashOf(key: Uint8Array): number {
  let hash = seed;
  for (let i = 0; i < key.length; i++) {
    hash = Math.imul(hash ^ (key[i] ?? 0), 0x9e3779b1);
    hash ^= hash >>> 15;
  }
  return hash >>> 2;
}
