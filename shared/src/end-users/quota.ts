import { GrapevineError } from '../errors/grapevine-error.ts';

/** One principal may hold this share of what the other principals leave. The rest stays free for newcomers. */
const maxShare = 0.9;

/**
 * Limits how much of something each principal, and all together, may hold in this process. However high its own limit
 * is, a principal gets only nine tenths of what the other principals leave. So the principal who takes the most is
 * refused first.
 */
export class Quota {
  readonly #what: string;
  /** If this limit is lowered, principals that hold more keep what they hold, but get no more. */
  perPrincipal: number;
  readonly #inAll: number;
  readonly #held = new Map<string, number>();
  #size = 0;

  /** `what` is a plural for error messages. */
  constructor(what: string, perPrincipal: number, inAll = Number.POSITIVE_INFINITY) {
    this.#what = what;
    this.perPrincipal = perPrincipal;
    this.#inAll = inAll;
  }

  get size(): number {
    return this.#size;
  }

  /** Counts `amount` until the returned function is called, which must happen only once. Throws like `add`. */
  take(principal: string, amount = 1): () => void {
    this.add(principal, amount);
    return () => this.remove(principal, amount);
  }

  /** Throws `RATE_LIMITED` if the principal has too much, and `OVERLOADED` if all principals together have too much. */
  add(principal: string, amount = 1): void {
    const held = this.#held.get(principal) ?? 0;
    if (held + amount > this.perPrincipal) {
      const message = `Expected at most ${this.perPrincipal} ${this.#what} of one principal; end one first.`;
      throw new GrapevineError('RATE_LIMITED', message, { retryAfterSeconds: 5 });
    }
    if (this.#size + amount > this.#inAll) {
      const message = `This server already has ${this.#size} ${this.#what}, and its limit is ${this.#inAll}.`;
      throw new GrapevineError('OVERLOADED', message, { retryAfterSeconds: 1 });
    }
    const leftByOthers = this.#inAll - (this.#size - held);
    if (held + amount > Math.ceil(maxShare * leftByOthers)) {
      const message = `This principal has ${held} of at most ${this.#inAll} ${this.#what}; the rest is kept for others.`;
      throw new GrapevineError('RATE_LIMITED', message, { retryAfterSeconds: 1 });
    }
    this.#held.set(principal, held + amount);
    this.#size += amount;
  }

  remove(principal: string, amount = 1): void {
    const held = (this.#held.get(principal) ?? 0) - amount;
    if (held > 0) this.#held.set(principal, held);
    else this.#held.delete(principal);
    this.#size -= amount;
  }
}
