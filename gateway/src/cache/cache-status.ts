/** Why a request was forwarded to the upstream (RFC 9211 section 2.2). */
export type ForwardReason = 'bypass' | 'method' | 'uri-miss' | 'vary-miss' | 'stale' | 'request';

/** The gateway's name in `Cache-Status`. */
const cacheName = 'grapevine';

/** Returns a member of `Cache-Status` (RFC 9211). */
export function hitStatus(leftSeconds: number): string {
  return `${cacheName}; hit; ttl=${Math.trunc(leftSeconds)}`;
}

export function forwardedStatus(
  reason: ForwardReason,
  more: {
    readonly status?: number;
    readonly leftSeconds?: number;
    readonly stored?: boolean;
    readonly collapsed?: boolean;
  } = {},
): string {
  const { status, leftSeconds, stored, collapsed } = more;
  return [
    `${cacheName}; fwd=${reason}`,
    ...(status === undefined ? [] : [`fwd-status=${status}`]),
    ...(leftSeconds === undefined ? [] : [`ttl=${Math.trunc(leftSeconds)}`]),
    ...(stored === true ? ['stored'] : []),
    ...(collapsed === true ? ['collapsed'] : []),
  ].join('; ');
}
