import type { CacheDirectives } from './cache-control.ts';
import type { StoredResponse } from './stored-response.ts';

/**
 * How a stored response can be used for a request:
 * - `fresh`: send the response.
 * - `accepted`: the response is stale, and the client accepts that.
 * - `refresh`: send the stale response, and fetch a new response in the background.
 * - `stale`: revalidate the response first.
 * - `requested`: the response is fresh, but the client wants it revalidated.
 */
export type Reuse = 'fresh' | 'accepted' | 'refresh' | 'stale' | 'requested';

/** RFC 9111 sections 4.2.4 and 5.2.1, RFC 5861 section 3. */
export function reuseOf(stored: StoredResponse, request: CacheDirectives, nowMs: number): Reuse {
  const { policy } = stored;
  const left = stored.leftSeconds(nowMs);
  if (policy.mustValidate) return 'stale';
  if (request.has('no-cache')) return 'requested';
  const maxAge = request.seconds('max-age');
  // `max-age=0` means a reload, even if the response arrived in this very millisecond.
  const tooOld = maxAge !== undefined && (maxAge === 0 || stored.ageSeconds(nowMs) > maxAge);
  if (left > (request.seconds('min-fresh') ?? 0)) return tooOld ? 'requested' : 'fresh';
  if (left > 0) return 'requested';
  if (tooOld || request.has('min-fresh')) return 'stale';
  if (request.has('max-stale') && !policy.neverStale && policy.clientMayExtend) {
    const accepted = request.hasArgument('max-stale') ? (request.seconds('max-stale') ?? 0) : Number.POSITIVE_INFINITY;
    if (-left <= accepted) return 'accepted';
  }
  return -left < policy.staleWhileRevalidateSeconds ? 'refresh' : 'stale';
}
