import type { Vector } from '@grapevine/shared/contracts/positions/consistency-token.ts';

/** A key whose remaining messages have to be read from disk. */
export interface KeyProgress {
  readonly key: string;
  /** Where reading continues. Every message of the key that this vector covers is settled or in memory. */
  readonly after: Vector;
}

/**
 * Keys of an ordered group with more messages than fit into memory. The rest is read once the messages in memory are
 * settled.
 */
export class KeyOverflow {
  readonly #keys = new Map<string, Vector>();
  /** Messages in memory by key. */
  readonly #loaded = new Map<string, number>();
  /** Keys of `#keys` without messages in memory. */
  readonly #due = new Set<string>();

  /** The key to read next, if there is one. */
  get next(): KeyProgress | undefined {
    const [key] = this.#due;
    const after = key === undefined ? undefined : this.#keys.get(key);
    return key === undefined || after === undefined ? undefined : { key, after };
  }

  has(key: string | undefined): boolean {
    return key !== undefined && this.#keys.has(key);
  }

  /** Call this when later messages of the key were removed from memory. These messages come after `after`. */
  add(key: string, after: Vector): void {
    if (!this.#keys.has(key)) this.#keys.set(key, after);
  }

  /** Everything of the key up to `after` is settled; without `after`, everything on the disk is. */
  reached(key: string, after: Vector | undefined): void {
    if (after !== undefined) this.#keys.set(key, after);
    else {
      this.#keys.delete(key);
      this.#due.delete(key);
    }
  }

  /** Call this when a message is loaded into memory. */
  added(key: string | undefined): void {
    if (key === undefined) return;
    this.#loaded.set(key, (this.#loaded.get(key) ?? 0) + 1);
    this.#due.delete(key);
  }

  /** Call this when a message is removed from memory. */
  removed(key: string | undefined): void {
    if (key === undefined) return;
    const left = (this.#loaded.get(key) ?? 1) - 1;
    if (left > 0) this.#loaded.set(key, left);
    else {
      this.#loaded.delete(key);
      if (this.#keys.has(key)) this.#due.add(key);
    }
  }

  /** Forgets which keys have more messages on disk, for when everything is read again. */
  clear(): void {
    this.#keys.clear();
    this.#due.clear();
  }
}
