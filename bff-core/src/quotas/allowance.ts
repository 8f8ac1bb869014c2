import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { RateLimiterMemory } from 'rate-limiter-flexible';

/**
 * Principals that one allowance counts, about 400 bytes each. Above this limit, the principal that was seen least
 * recently starts again with a full allowance.
 */
const maxPrincipals = 100_000;

export interface AllowanceTerms {
  /** The option that sets `amount`. */
  readonly limit: string;
  /** Completes "Expected at most 5 …". */
  readonly what: string;
  readonly amount: number;
  readonly seconds: number;
}

/** An amount that each principal may use in a period, which begins with that principal's first use. */
export class Allowance {
  readonly #terms: AllowanceTerms;
  readonly #onRefused: (principal: string, limit: string) => void;
  readonly #limiter: RateLimiterMemory;
  /**
   * The principals in the order of their last uses. This set limits the number of principals, which
   * rate-limiter-flexible does not do.
   */
  readonly #principals = new Set<string>();

  constructor(terms: AllowanceTerms, onRefused: (principal: string, limit: string) => void) {
    this.#terms = terms;
    this.#onRefused = onRefused;
    this.#limiter = new RateLimiterMemory({ points: terms.amount, duration: terms.seconds, keyPrefix: '' });
  }

  /**
   * Charges `amount`. If nothing was left, throws `RATE_LIMITED` and charges nothing. The last use in a period may
   * exceed what is left, so that even a use larger than the allowance can succeed. `counted` is what the same use may
   * already have been charged; that amount is ignored in deciding whether anything was left.
   */
  async take(principal: string, amount: number, counted = 0): Promise<void> {
    const { consumedPoints, msBeforeNext } = await this.#count(principal, amount);
    if (consumedPoints - amount - counted < this.#terms.amount) return;
    await this.giveBack(principal, amount);
    const { limit, what } = this.#terms;
    this.#onRefused(principal, limit);
    const retryAfterSeconds = Math.max(1, Math.ceil(msBeforeNext / 1_000));
    const message = `Expected at most ${this.#terms.amount} ${what} (${limit}); retry in ${retryAfterSeconds} s.`;
    throw new GrapevineError('RATE_LIMITED', message, { retryAfterSeconds });
  }

  /** Like `take`, but returns false if nothing was left, and reports no refusal. */
  async tryTake(principal: string, amount: number): Promise<boolean> {
    const { consumedPoints } = await this.#count(principal, amount);
    if (consumedPoints - amount < this.#terms.amount) return true;
    await this.giveBack(principal, amount);
    return false;
  }

  /** Charges an amount that has already been used, and never refuses it. */
  async add(principal: string, amount: number): Promise<void> {
    await this.#count(principal, amount);
  }

  async giveBack(principal: string, amount: number): Promise<void> {
    const { consumedPoints } = await this.#limiter.reward(principal, amount);
    // The amount was taken in an earlier period, and must not become a credit in this period.
    if (consumedPoints < 0) await this.#limiter.delete(principal);
  }

  #count(principal: string, amount: number) {
    this.#principals.delete(principal);
    this.#principals.add(principal);
    if (this.#principals.size > maxPrincipals) {
      const [oldest = principal] = this.#principals;
      this.#principals.delete(oldest);
      void this.#limiter.delete(oldest);
    }
    return this.#limiter.penalty(principal, amount);
  }
}
