import type { CacheDirectives } from './cache-control.ts';
import { type ForwardReason, forwardedStatus } from './cache-status.ts';
import type { ReadResult } from './cacheable-read.ts';
import { allowsStaleIfError } from './reuse.ts';
import type { StoredResponse } from './stored-response.ts';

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
  if (stored === undefined || stored.policy.sharing === 'none') return undefined;
  if (!allowsStaleIfError(stored, directives, nowMs)) return undefined;
  const leftSeconds = stored.leftSeconds(nowMs);
  const text = forwardedStatus(reason, status === undefined ? { leftSeconds } : { status, leftSeconds });
  return { verdict: 'stale', status: text, response: stored };
}
