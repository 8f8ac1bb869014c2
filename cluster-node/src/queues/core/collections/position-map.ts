import type { LogPosition } from '../../../log/log-position.ts';

/**
 * A map from log positions to values. It nests two maps, because building a key such as `origin:seq` would take most of
 * the time.
 */
export class PositionMap<Value> {
  readonly #logs = new Map<string, Map<number, Value>>();
  #size = 0;

  get size(): number {
    return this.#size;
  }

  get({ origin, seq }: LogPosition): Value | undefined {
    return this.#logs.get(origin)?.get(seq);
  }

  has({ origin, seq }: LogPosition): boolean {
    return this.#logs.get(origin)?.has(seq) === true;
  }

  set({ origin, seq }: LogPosition, value: Value): void {
    const log = this.#logs.get(origin) ?? new Map<number, Value>();
    if (log.size === 0) this.#logs.set(origin, log);
    const before = log.size;
    this.#size += log.set(seq, value).size - before;
  }

  delete({ origin, seq }: LogPosition): void {
    const log = this.#logs.get(origin);
    if (log?.delete(seq) !== true) return;
    this.#size--;
    if (log.size === 0) this.#logs.delete(origin);
  }

  *values(): Generator<Value> {
    for (const log of this.#logs.values()) yield* log.values();
  }
}
