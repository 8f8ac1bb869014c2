import { longPeriods, type Rate } from '@grapevine/shared/contracts/edge/rate.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { LRUCache } from 'lru-cache';
import { headerIndex } from '../http/header-index.ts';
import type { RequestContext } from '../request/request-context.ts';
import { keyLimit, type OpenPointStore, openMemoryPoints, type PointStore, windowsOf } from './point-store.ts';

/** A rate as the admin listener shows it. */
export interface RateStatus extends Rate {
  readonly per: string;
  /** Callers that are currently counted. */
  readonly tracked: number;
  /** Requests that were rejected. */
  readonly refused: number;
}

/** The result of charging a request. */
interface RateVerdict {
  readonly allowed: boolean;
  /** Requests left in the current second, without the burst, or in a longer `period` if fewer are left there. */
  readonly remaining: number;
  readonly period?: string | undefined;
  /** Whole seconds until `remaining` is reset; when rejected, until a retry can succeed. */
  readonly resetSeconds: number;
}

/** How a limit reports its result. */
interface Admission {
  /** Names the caller in the error. */
  readonly whose: string;
  /**
   * Whether this limit is wider than an earlier limit, as the limit of an address is wider than the limit of a
   * principal. A wider limit replaces the headers of the narrower limit only if it refuses the request.
   */
  readonly isWider?: boolean;
  readonly onRefused?: (context: RequestContext) => void;
}

/** Points of a key that were taken from the store in advance. */
interface Lease {
  points: number;
  /** When the points expire, by the clock that the store uses. */
  endsMs: number;
  /** Points left in the store when these points were taken, and in which period. */
  remaining: number;
  period?: string | undefined;
  /** Requests that this process has allowed in the current second. */
  used: number;
  /**
   * Whether more points are on their way from the store. Requests then take only their own point, and none in advance.
   */
  isRefilling: boolean;
  /** Until this time, the store has no points and is not asked. */
  refusedUntilMs: number;
  /** When the store was last asked. If the clock shows an earlier time, that means that the clock was set back. */
  askedMs: number;
}

/** Most points that a process takes in advance, and so can leave unused at the end of a second. */
const maxSpare = 15;
/**
 * Longest time for which a refusal is repeated without asking the store: the refusal may stem from an outage of Redis
 * that is over.
 */
const maxRefusalMs = 60_000;

/**
 * Counts requests by key. Each second allows `perSecond` requests, and a burst allows `burst - perSecond` more. The
 * burst recovers at a tenth of `perSecond`: with 100 per second and a burst of 300, the extra 200 return within 20 s.
 * So `burst` requests can arrive at once, a steady `perSecond` passes even if some seconds have slightly more, and the
 * sustained rate is at most a tenth above `perSecond`. Seconds start with a key's first request, so a client can get up
 * to `perSecond` more at once around the end of a second. Minutes, hours and days are counted in the same way, without
 * a burst.
 *
 * At most `maxKeys` keys are counted. Above that, the key that was seen least recently is forgotten and starts with a
 * full rate when it is seen again. Forgetting a key helps only callers with that many addresses, whom a limit per
 * address cannot stop anyway, and never affects other callers.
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
    this.policy = windowsOf(rate)
      .map((window) => `"${policyName(name, window.name)}";q=${window.points};w=${window.duration}`)
      .join(', ');
    this.#store = open(name, rate, maxKeys);
    this.#leases = new LRUCache(keyLimit(maxKeys));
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
    const lease = this.#leaseOf(key);
    // The store uses this clock too.
    const nowMs = Date.now();
    if (nowMs < lease.askedMs) lease.endsMs = lease.refusedUntilMs = 0;
    if (lease.endsMs <= nowMs) lease.points = lease.used = 0;
    if (lease.points > 0) return spend(lease, nowMs);
    return lease.refusedUntilMs > nowMs ? this.#refuse(lease, lease.endsMs - nowMs) : this.#refill(key, lease);
  }

  /**
   * Charges `key` with `points` more for a request that was already allowed. This charge is never rejected: it can take
   * all that is left of the second and of the burst, but leaves no debt.
   */
  async chargeMore(key: string, points: number): Promise<RateVerdict> {
    const lease = this.#leaseOf(key);
    const available = lease.endsMs > Date.now() ? Math.min(lease.points, points) : 0;
    lease.points -= available;
    if (points === available) return verdict(true, lease, lease.endsMs - Date.now());
    const { remaining, period, msBeforeNext } = await this.#store.take(key, points - available, 0);
    lease.remaining = remaining;
    lease.period = period;
    return verdict(true, lease, msBeforeNext);
  }

  /**
   * Charges `key` with a request, and throws `RATE_LIMITED` if the request is refused. Runs synchronously whenever
   * `charge` does.
   */
  admit(key: string, context: RequestContext, { whose, isWider, onRefused }: Admission): void | Promise<void> {
    const settle = (verdict: RateVerdict): void => {
      if (!(isWider && verdict.allowed && headerIndex(context.responseHeaders, 'ratelimit') !== -1))
        this.announce(verdict, context);
      if (verdict.allowed) return;
      onRefused?.(context);
      const message = `Too many requests from ${whose}; the limit is ${limitIn(this.rate, verdict.period)}.`;
      throw new GrapevineError('RATE_LIMITED', message, { retryAfterSeconds: verdict.resetSeconds });
    };
    const verdict = this.charge(key);
    return verdict instanceof Promise ? verdict.then(settle) : settle(verdict);
  }

  /** Sets the headers of draft-ietf-httpapi-ratelimit-headers, replacing the headers of an earlier limit. */
  announce({ remaining, period, resetSeconds }: RateVerdict, context: RequestContext): void {
    context.setResponseHeader('ratelimit-policy', this.policy);
    context.setResponseHeader('ratelimit', `"${policyName(this.name, period)}";r=${remaining};t=${resetSeconds}`);
  }

  #leaseOf(key: string): Lease {
    const known = this.#leases.get(key);
    if (known !== undefined) return known;
    const lease = { points: 0, endsMs: 0, remaining: 0, used: 0, isRefilling: false, refusedUntilMs: 0, askedMs: 0 };
    this.#leases.set(key, lease);
    return lease;
  }

  #refuse(lease: Lease, msBeforeNext: number): RateVerdict {
    this.#refused++;
    return verdict(false, lease, msBeforeNext);
  }

  async #refill(key: string, lease: Lease): Promise<RateVerdict> {
    const askedMs = Date.now();
    lease.askedMs = askedMs;
    const spare = lease.isRefilling ? 0 : spareFor(lease);
    if (spare > 0) lease.isRefilling = true;
    try {
      const { granted, remaining, period, msBeforeNext } = await this.#store.take(key, 1, spare);
      const nowMs = Date.now();
      lease.points += granted;
      lease.remaining = remaining;
      lease.period = period;
      lease.endsMs = nowMs + msBeforeNext;
      // An earlier request may have taken these points in advance.
      if (lease.points > 0) return spend(lease, nowMs);
      lease.refusedUntilMs = askedMs + Math.min(msBeforeNext, maxRefusalMs);
      return this.#refuse(lease, msBeforeNext);
    } finally {
      if (spare > 0) lease.isRefilling = false;
    }
  }
}

/**
 * Returns how many points to take in advance, because asking the store for each request would cost more than all other
 * checks. Points are charged when they are taken, so the limit is never exceeded, but other processes cannot use these
 * points. So a process takes at most a quarter of what is left, and hardly more than it has used in this second.
 */
function spareFor({ remaining, used }: Lease): number {
  return Math.floor(Math.min(maxSpare, remaining / 4, used + remaining / 128));
}

function spend(lease: Lease, nowMs: number): RateVerdict {
  lease.points--;
  lease.used++;
  return verdict(true, lease, lease.endsMs - nowMs);
}

function verdict(allowed: boolean, { remaining, points, period }: Lease, msBeforeNext: number): RateVerdict {
  const resetSeconds = Math.max(1, Math.ceil(msBeforeNext / 1_000));
  return { allowed, remaining: allowed ? remaining + points : 0, ...(period && { period }), resetSeconds };
}

function policyName(limit: string, window = 'second'): string {
  return window === 'second' ? limit : `${limit}-${window === 'stock' ? 'burst' : window}`;
}

function limitIn(rate: Rate, period: string | undefined): string {
  const long = longPeriods.find(({ name }) => name === period);
  if (long !== undefined) return `${rate[long.option]} per ${period}`;
  return `${rate.perSecond} per second with bursts of ${rate.burst ?? rate.perSecond}`;
}
