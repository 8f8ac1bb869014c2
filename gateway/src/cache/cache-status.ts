/** Why a request was forwarded to the upstream (RFC 9211 section 2.2). */
export type ForwardReason = 'bypass' | 'method' | 'uri-miss' | 'vary-miss' | 'stale' | 'request';

/** The gateway's name in `Cache-Status`. */
const cacheName = 'grapevine';

/** Returns a member of `Cache-Status` (RFC 9211). */
export function hitStatus(leftSeconds: number): string {
  return `${cacheName}; hit; ttl=${Math.trunc(leftSeconds)}`;
}

interface ForwardDetails {
  readonly status?: number | undefined;
  readonly leftSeconds?: number;
  readonly stored?: boolean;
  readonly collapsed?: boolean;
}

export function forwardedStatus(reason: ForwardReason, details: ForwardDetails = {}): string {
  let member = `${cacheName}; fwd=${reason}`;
  if (details.status !== undefined) member += `; fwd-status=${details.status}`;
  if (details.leftSeconds !== undefined) member += `; ttl=${Math.trunc(details.leftSeconds)}`;
  if (details.stored === true) member += '; stored';
  return details.collapsed === true ? `${member}; collapsed` : member;
}
