import { RateLimiterMemory } from 'rate-limiter-flexible';
import { GrapevineError } from '../../errors/grapevine-error.ts';

/** Limits the signals and changes of presence of each principal. */
export class CallRate {
  readonly #limiter: RateLimiterMemory;

  constructor(perSecond: number) {
    this.#limiter = new RateLimiterMemory({ points: perSecond, duration: 1 });
  }

  /** Throws `RATE_LIMITED`. */
  async count(principal: string): Promise<void> {
    await this.#limiter.consume(principal).catch(() => {
      const message = `Expected at most ${this.#limiter.points} signals and changes of presence a second from one principal.`;
      throw new GrapevineError('RATE_LIMITED', message, { retryAfterSeconds: 1 });
    });
  }
}
