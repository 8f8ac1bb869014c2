import type { CacheDirectives } from './cache-control.ts';
import { type ForwardReason, forwardedStatus } from './cache-status.ts';
import type { ReadResult } from './cacheable-read.ts';
import type { StoredResponse } from './stored-response.ts';

/** The statuses that allow a stale response instead. */
export const staleIfErrorStatuses: ReadonlySet<number> = new Set([500, 502, 503, 504]);

/**
 * Returns the stored response to send because the upstream failed (RFC 5861 section 4); undefined when that is not
 * allowed. `status` is the status of the upstream's response, if there was one.
 */
export function staleIfError(
  stored: StoredResponse | undefined,
  directives: CacheDirectives,
  nowMs: number,
  reason: ForwardReason,
  status: number | undefined,
): ReadResult | undefined {
  if (stored === undefined || stored.policy.sharing === 'none' || stored.policy.neverStale) return undefined;
  const accepted = stored.policy.clientMayExtend ? (directives.seconds('stale-if-error') ?? 0) : 0;
  const seconds = Math.max(stored.policy.staleIfErrorSeconds, accepted);
  const leftSeconds = stored.leftSeconds(nowMs);
  if (seconds === 0 || -leftSeconds >= seconds) return undefined;
  return { verdict: 'stale', status: forwardedStatus(reason, { status, leftSeconds }), response: stored };
}
