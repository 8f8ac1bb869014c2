import { hash } from 'node:crypto';
import type { GatewayConfig } from '@grapevine/shared/config/schema.ts';
import type { Rate } from '@grapevine/shared/contracts/edge/rate.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import { LRUCache } from 'lru-cache';
import type { RequestContext } from '../request/request-context.ts';
import { rateKeyOf } from './address-key.ts';
import { keyLimit } from './point-store.ts';
import type { KeyedRateLimiter, RateStatus } from './rate-limiter.ts';

/**
 * Each address has three separate counts, each with the full rate, so that the refused requests of one caller cost the
 * other callers nothing:
 *
 * - `verified`: requests with valid credentials that all other limits have admitted;
 * - `anonymous`: requests on public routes, and requests without valid credentials;
 * - `sign-in`: requests of the sign-in that do not lead to the provider.
 */
type Count = 'verified' | 'anonymous' | 'sign-in';

/**
 * Checks of tokens and cookies are counted too, but only per second. The limit for checks protects the CPU. With a
 * longer period, the rejected credentials of one caller would keep new callers out long after they were sent.
 *
 * - `checks`: checks of credentials that are neither cached nor known as rejected;
 * - `rechecks`: checks of rejected credentials, once per credential and `rejectedMs`.
 */
type CheckCount = 'checks' | 'rechecks';

/** Rejected credentials to remember, at about 100 bytes each. */
const maxRejected = 10_000;
/** After this time a rejected credential gets a recheck: its keys may have loaded, or its `nbf` may have passed. */
const rejectedMs = 1_000;

const admission = { whose: 'this address', isWider: true };

/** Limits the requests of each address (IPv6: each /64 network). */
export class AddressRates {
  readonly #limiter: KeyedRateLimiter;
  readonly #checkLimiter: KeyedRateLimiter;
  readonly #clock: Clock;
  /** The time until which each credential is known as rejected, by the hash of the credential. */
  readonly #rejected = new LRUCache<string, number>(keyLimit(maxRejected));

  /** `limiterOf` may return the same limiter for equal rates. */
  constructor(rate: GatewayConfig['rateLimit']['address'], limiterOf: (rate: Rate) => KeyedRateLimiter, clock: Clock) {
    this.#limiter = limiterOf(rate);
    this.#checkLimiter = limiterOf({ perSecond: rate.perSecond, burst: rate.burst });
    this.#clock = clock;
  }

  /** Returns all counts as one limit. */
  status(): RateStatus {
    const requests = this.#limiter.status();
    if (this.#checkLimiter === this.#limiter) return requests;
    const { tracked, refused } = this.#checkLimiter.status();
    return { ...requests, tracked: requests.tracked + tracked, refused: requests.refused + refused };
  }

  /** Like `KeyedRateLimiter.admit`. */
  admit(count: Count, context: RequestContext): void | Promise<void> {
    return this.#limiter.admit(keyOf(count, context), context, admission);
  }

  /**
   * Runs `verify`, the costly check of a credential, or throws `RATE_LIMITED` instead. A rejected credential is charged
   * to `rechecks` once per `rejectedMs`, and otherwise to `anonymous`. So a page that keeps retrying with an expired
   * token uses up no checks for new credentials. And a second page with another expired token still learns that it must
   * renew its token.
   */
  async check<Result>(context: RequestContext, credential: string, verify: () => Promise<Result>): Promise<Result> {
    const digest = hash('sha256', credential, 'base64');
    const rejectedUntilMs = this.#rejected.get(digest);
    const isDue = rejectedUntilMs === undefined || rejectedUntilMs <= this.#clock.monotonicMs();
    if (isDue) await this.#admitCheck(rejectedUntilMs === undefined ? 'checks' : 'rechecks', context);
    else await this.admit('anonymous', context);
    try {
      const result = await verify();
      this.#rejected.delete(digest);
      return result;
    } catch (error) {
      if (!isDue) throw error;
      this.#rejected.set(digest, this.#clock.monotonicMs() + rejectedMs);
      await this.#limiter.charge(keyOf('anonymous', context));
      throw error;
    }
  }

  #admitCheck(count: CheckCount, context: RequestContext): void | Promise<void> {
    return this.#checkLimiter.admit(keyOf(count, context), context, admission);
  }
}

/** Most requests are `verified`, so that count has no prefix, and its key needs no new string. */
function keyOf(count: Count | CheckCount, { address }: RequestContext): string {
  return count === 'verified' ? rateKeyOf(address) : `${count} ${rateKeyOf(address)}`;
}
