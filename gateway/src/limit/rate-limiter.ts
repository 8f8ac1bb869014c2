import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { LRUCache } from 'lru-cache';
import type { Rate } from '../request/rate.ts';
import { type OpenPointStore, openMemoryPoints, type PointStore, stockSeconds, upTo } from './point-store.ts';

/** A rate as the admin listener shows it. */
export interface RateStatus extends Rate {
  readonly per: string;
  /** Callers that are currently counted. */
  readonly tracked: number;
  /** Requests that were rejected. */
  readonly refused: number;
}

/** The result of charging a request. */
export interface RateVerdict {
  readonly allowed: boolean;
  /** Requests left in the current second, without the burst. */
  readonly remaining: number;
  /** Whole seconds until `remaining` is reset; when rejected, until a retry can succeed. */
  readonly resetSeconds: number;
}

/** Points of a key that were taken from the store in advance. */
interface Lease {
  points: number;
  /** When they expire, by the clock that the store uses. */
  endsMs: number;
  /** Points left in the store when these were taken. */
  remaining: number;
  /** Until then the store has no points and is not asked. */
  refusedUntilMs: number;
}

/**
 * Points taken in advance for a key that is far from its limit, because asking the store for each request would cost
 * more than all other checks. It is at most a quarter of the remaining points, so that requests near the limit are
 * counted one by one. Points are paid for when they are taken, so the limit is never exceeded. Each process that shares
 * it can leave at most this many unused at the end of a second.
 */
const leasePoints = 16;
const leaseShare = 4;

/**
 * Counts requests by key. Each second allows `perSecond` requests, and a burst allows `burst - perSecond` more. The
 * burst recovers in ten times the seconds that it is worth. So `burst` requests can arrive at once, a steady
 * `perSecond` passes even if some seconds have slightly more, and the sustained rate is at most a tenth above
 * `perSecond`. Seconds start with a key's first request, so a client can get up to `perSecond` more at once around the
 * end of one.
 *
 * At most `maxKeys` keys are counted. Above that, the key that was seen least recently is forgotten and starts with a
 * full rate when it returns. This helps only callers with that many addresses, whom a limit per address cannot stop
 * anyway, and it never affects others.
 */
export class KeyedRateLimiter {
  readonly name: string;
  readonly rate: Rate;
  /** Value for `RateLimit-Policy` (draft-ietf-httpapi-ratelimit-headers). */
  readonly policy: string;
  readonly #store: PointStore;
  readonly #leases: LRUCache<string, Lease>;
  #refused = 0;

  constructor(name: string, rate: Rate, maxKeys: number, open: OpenPointStore = openMemoryPoints) {
    this.name = name;
    this.rate = rate;
    const stock = rate.burst - rate.perSecond;
    const lastingPolicy = `"${name}";q=${rate.perSecond};w=1`;
    this.policy = stock === 0 ? lastingPolicy : `${lastingPolicy}, "${name}-burst";q=${stock};w=${stockSeconds(rate)}`;
    this.#store = open(name, rate, maxKeys);
    this.#leases = new LRUCache(upTo(maxKeys));
  }

  /** Keys that are currently counted. */
  get tracked(): number {
    return this.#leases.size;
  }

  status(): RateStatus {
    return { per: this.name, ...this.rate, tracked: this.tracked, refused: this.#refused };
  }

  /**
   * Charges `key` with one request. Returns synchronously while points are available. Rejects only when the limiter
   * fails.
   */
  charge(key: string): RateVerdict | Promise<RateVerdict> {
    const lease = this.#leases.get(key);
    if (lease === undefined) return this.#consume(key);
    // The store uses this clock too.
    const nowMs = Date.now();
    if (lease.refusedUntilMs > nowMs) return this.#refuse(lease.refusedUntilMs - nowMs);
    const msLeft = lease.endsMs - nowMs;
    if (lease.points === 0 || msLeft <= 0) return this.#consume(key);
    lease.points--;
    return verdict(true, lease.remaining + lease.points, msLeft);
  }

  /**
   * Charges `key` with `points` more for a request that was already allowed. This is never rejected: what exceeds the
   * limit counts against later requests.
   */
  async chargeMore(key: string, points: number): Promise<RateVerdict> {
    const lease = this.#leaseOf(key);
    const available = lease.endsMs > Date.now() ? Math.min(lease.points, points) : 0;
    lease.points -= available;
    if (points === available) return verdict(true, lease.remaining + lease.points, lease.endsMs - Date.now());
    const { remaining, msBeforeNext } = await this.#store.take(key, points - available);
    lease.remaining = remaining;
    return verdict(true, remaining, msBeforeNext);
  }

  /** Returns the error for a rejected request. */
  refusal(whose: string, result: RateVerdict): GrapevineError {
    const { perSecond, burst } = this.rate;
    return new GrapevineError(
      'RATE_LIMITED',
      `Too many requests from ${whose}; the limit is ${perSecond} per second with bursts of ${burst}.`,
      { retryAfterSeconds: result.resetSeconds },
    );
  }

  #leaseOf(key: string): Lease {
    const lease = this.#leases.get(key) ?? { points: 0, endsMs: 0, remaining: 0, refusedUntilMs: 0 };
    this.#leases.set(key, lease);
    return lease;
  }

  #refuse(msBeforeNext: number): RateVerdict {
    this.#refused++;
    return verdict(false, 0, msBeforeNext);
  }

  async #consume(key: string): Promise<RateVerdict> {
    const lease = this.#leaseOf(key);
    const points = Math.max(1, Math.min(leasePoints, Math.floor(lease.remaining / leaseShare)));
    const { allowed, remaining, msBeforeNext } = await this.#store.take(key, points);
    lease.remaining = remaining;
    if (!allowed) {
      // Other processes that share the key may have taken the points; a single one may still be available.
      if (points > 1) return this.#consume(key);
      lease.refusedUntilMs = Date.now() + msBeforeNext;
      return this.#refuse(msBeforeNext);
    }
    // Points taken in a second that has ended are lost.
    lease.points = (lease.endsMs > Date.now() ? lease.points : 0) + points - 1;
    lease.endsMs = Date.now() + msBeforeNext;
    return verdict(true, remaining + lease.points, msBeforeNext);
  }
}

function verdict(allowed: boolean, remaining: number, msBeforeNext: number): RateVerdict {
  return { allowed, remaining, resetSeconds: Math.max(1, Math.ceil(msBeforeNext / 1_000)) };
}
