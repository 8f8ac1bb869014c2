import { GrapevineError } from '../errors/grapevine-error.ts';

/** Limits how many of something each principal, and all together, may hold in this process. */
export class Quota {
  readonly #what: string;
  /** Those who hold more after a change keep it, but get no more. */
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

  /** Counts one until the returned function is called, once. Throws `RATE_LIMITED` and `OVERLOADED`. */
  take(principal: string): () => void {
    if ((this.#held.get(principal) ?? 0) >= this.perPrincipal) {
      const message = `Expected at most ${this.perPrincipal} ${this.#what} of one principal; end one first.`;
      throw new GrapevineError('RATE_LIMITED', message, { retryAfterSeconds: 5 });
    }
    if (this.#size >= this.#inAll) {
      const message = `This server already has ${this.#inAll} ${this.#what}, which is the limit.`;
      throw new GrapevineError('OVERLOADED', message, { retryAfterSeconds: 5 });
    }
    this.#add(principal, 1);
    return () => this.#add(principal, -1);
  }

  #add(principal: string, count: number): void {
    const held = (this.#held.get(principal) ?? 0) + count;
    if (held > 0) this.#held.set(principal, held);
    else this.#held.delete(principal);
    this.#size += count;
  }
}
