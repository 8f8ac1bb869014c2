import type { Breaker } from './breaker.ts';

/** Parts are routes or operations, so there are few. Reloads can rename routes without end. */
const maxParts = 1_024;

/**
 * A breaker for each part of a peer that is failing, such as a route. Callers can open them, so they must only choose
 * among peers, and refuse nothing. A part that works has no breaker and costs nothing.
 */
export class PartBreakers {
  readonly #create: () => Breaker;
  readonly #failing = new Map<string, Breaker>();

  constructor(create: () => Breaker) {
    this.#create = create;
  }

  /** Returns the breaker of a part whose last call failed. */
  of(part: string): Breaker | undefined {
    return this.#failing.size === 0 ? undefined : this.#failing.get(part);
  }

  succeeded(part: string): void {
    if (this.#failing.size > 0) this.#failing.delete(part);
  }

  failed(part: string): void {
    if (this.#failing.size >= maxParts) this.clear();
    const breaker = this.#failing.get(part) ?? this.#create();
    this.#failing.set(part, breaker);
    breaker.record('failed');
  }

  clear(): void {
    this.#failing.clear();
  }
}
