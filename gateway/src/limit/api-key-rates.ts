import { type Rate, rateId } from '@grapevine/shared/contracts/edge/rate.ts';
import { LRUCache } from 'lru-cache';
import type { OpenPointStore } from './point-store.ts';
import { KeyedRateLimiter } from './rate-limiter.ts';

/** Number of different rates: more than a key file usually has, and a limit for files that change often. */
const maxRates = 256;

/** Rate limiters for API keys with their own rates, one per rate. */
export class ApiKeyRates {
  readonly #limiters = new LRUCache<string, KeyedRateLimiter>({ max: maxRates });
  readonly #maxKeys: number;
  readonly #open: OpenPointStore;

  constructor(maxKeys: number, open: OpenPointStore) {
    this.#maxKeys = maxKeys;
    this.#open = open;
  }

  /** One limiter per rate that was used. */
  get limiters(): readonly KeyedRateLimiter[] {
    return [...this.#limiters.values()];
  }

  limiterOf(rate: Rate): KeyedRateLimiter {
    const name = rateId(rate);
    const known = this.#limiters.get(name);
    if (known !== undefined) return known;
    const limiter = new KeyedRateLimiter('api-key', rate, this.#maxKeys, this.#open);
    this.#limiters.set(name, limiter);
    return limiter;
  }
}
