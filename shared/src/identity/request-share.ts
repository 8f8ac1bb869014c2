import { LRUCache } from 'lru-cache';
import { fromBase64Url } from '../encoding/base64url.ts';
import type { Share } from '../http/fair-queue.ts';
import { decodePayload } from './identity-payload.ts';

/**
 * The group of waiting requests that gets its turns however many other requests wait. No route has a space in its name.
 */
export const priorityGroup = 'high priority';

const anonymous: Share = { group: '', caller: '' };

/** By header. A megabyte of headers is enough for the callers of some busy seconds. */
const shares = new LRUCache<string, Share>({
  maxSize: 1024 * 1024,
  sizeCalculation: (_share, header) => header.length,
  memoMethod: decodeShare,
});

/** Whether a caller with these scopes operates the cluster, and so has to get through an overload. */
export function isOperator(scopes: readonly string[]): boolean {
  return scopes.some((scope) => scope.startsWith('cluster:'));
}

/**
 * Returns the group and the caller in whose turn a request with this identity header is served. This function verifies
 * nothing, because a turn grants no access.
 */
export function shareOf(header: string | string[] | undefined): Share {
  return typeof header === 'string' && header !== '' ? shares.memo(header) : anonymous;
}

function decodeShare(header: string): Share {
  try {
    const { sub, scp } = decodePayload(new TextDecoder().decode(fromBase64Url(header.split('.', 2)[1] ?? '')));
    return { group: isOperator(scp) ? priorityGroup : '', caller: sub };
  } catch {
    return anonymous;
  }
}
