/** A counted reference to a shared value. Dispose it when the value is no longer needed. */
export interface Reference<Value> extends Disposable {
  readonly value: Value;
}

interface Entry<Value> {
  readonly value: Value;
  references: number;
}

/**
 * Values shared by several configurations: created for the first reference, closed after the last. A reload therefore
 * keeps everything that it does not change, including its state.
 */
export class RefCountedMap<Value> {
  readonly #entries = new Map<string, Entry<Value>>();
  readonly #close: (value: Value) => void;

  constructor(close: (value: Value) => void = () => {}) {
    this.#close = close;
  }

  /** Returns a reference to the value with this key, which `make` creates if the key has no value. */
  acquire(key: string, make: () => Value): Reference<Value> {
    const entry = this.#entries.getOrInsertComputed(key, () => ({ value: make(), references: 0 }));
    entry.references++;
    let released = false;
    return {
      value: entry.value,
      [Symbol.dispose]: () => {
        if (released) return;
        released = true;
        if (--entry.references > 0) return;
        this.#entries.delete(key);
        this.#close(entry.value);
      },
    };
  }

  /** All values that are referenced now. */
  *values(): Iterable<Value> {
    for (const { value } of this.#entries.values()) yield value;
  }
}
