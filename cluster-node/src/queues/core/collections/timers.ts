import { Heap } from './heap.ts';

/** One timer per key. If a key is set several times, the earliest time counts. */
export class Timers<Key> {
  readonly #heap = new Heap<{ readonly atMs: number; readonly key: Key }>((a, b) => a.atMs < b.atMs);
  readonly #atMs = new Map<Key, number>();

  get earliestMs(): number {
    return this.#heap.top?.atMs ?? Number.POSITIVE_INFINITY;
  }

  /** Has no effect if the key has an earlier timer, which is harmless. */
  set(key: Key, atMs: number): void {
    if (atMs >= (this.#atMs.get(key) ?? Number.POSITIVE_INFINITY)) return;
    this.#atMs.set(key, atMs);
    this.#heap.push({ atMs, key });
  }

  delete(key: Key): void {
    this.#atMs.delete(key);
  }

  /** Removes and returns the keys whose time has come. */
  take(nowMs: number): Key[] {
    const due: Key[] = [];
    for (let timer = this.#heap.top; timer !== undefined && timer.atMs <= nowMs; timer = this.#heap.top) {
      this.#heap.pop();
      const { key, atMs } = timer;
      if (this.#atMs.get(key) !== atMs) continue;
      this.#atMs.delete(key);
      due.push(key);
    }
    return due;
  }
}
