import { hash } from 'node:crypto';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import { LRUCache } from 'lru-cache';
import type { RequestContext } from '../request/request-context.ts';
import { rateKeyOf } from './address-key.ts';
import { upTo } from './point-store.ts';
import type { KeyedRateLimiter } from './rate-limiter.ts';

/**
 * An address has its rate once for each of these, so that the refused requests of one caller cost the others nothing:
 *
 * - `verified`: requests with valid credentials that all other limits have admitted;
 * - `anonymous`: requests on public routes, and those without valid credentials;
 * - `checks`: checks of tokens and cookies that are neither cached nor known as invalid;
 * - `sign-in`: requests of the sign-in that do not lead to the provider.
 */
type Count = 'verified' | 'anonymous' | 'checks' | 'sign-in';

/** Rejected credentials to remember, at about 100 bytes each. */
const maxRejected = 10_000;
/** After this time a rejected credential counts as new: its keys may have loaded, or its `nbf` may have passed. */
const rejectedMs = 1_000;

const admission = { whose: 'this address', isWider: true };

/** Limits the requests of each address (IPv6: each /64 network). */
export class AddressRates {
  readonly #limiter: KeyedRateLimiter;
  readonly #clock: Clock;
  /** Until when credentials are known as rejected, by their hashes. */
  readonly #rejected = new LRUCache<string, number>(upTo(maxRejected));

  constructor(limiter: KeyedRateLimiter, clock: Clock) {
    this.#limiter = limiter;
    this.#clock = clock;
  }

  /** Like `KeyedRateLimiter.admit`. */
  admit(count: Count, context: RequestContext): void | Promise<void> {
    return this.#limiter.admit(keyOf(count, context), context, admission);
  }

  /**
   * Runs `verify`, the costly check of a credential, or throws `RATE_LIMITED` instead. A page that retries with an
   * expired token takes only one check for new credentials a second, and another page with its own expired token
   * still learns that it must renew it.
   */
  async check<Result>(context: RequestContext, credential: string, verify: () => Promise<Result>): Promise<Result> {
    const digest = hash('sha256', credential, 'base64');
    const isNew = (this.#rejected.get(digest) ?? 0) <= this.#clock.monotonicMs();
    await this.admit(isNew ? 'checks' : 'anonymous', context);
    try {
      const result = await verify();
      this.#rejected.delete(digest);
      return result;
    } catch (error) {
      if (!isNew) throw error;
      this.#rejected.set(digest, this.#clock.monotonicMs() + rejectedMs);
      await this.#limiter.charge(keyOf('anonymous', context));
      throw error;
    }
  }
}

/** Most requests are verified, and need no new string. */
function keyOf(count: Count, { address }: RequestContext): string {
  return count === 'verified' ? rateKeyOf(address) : `${count} ${rateKeyOf(address)}`;
}
