import { z } from 'zod';

/** A scope of OAuth (RFC 6749 section 3.3). */
const scopeToken = /^[\x21\x23-\x5b\x5d-\x7e]{1,256}$/;
/** Grapevine's scopes, including the scopes of later releases, begin like this. */
const reserved = /^(messages|queues|cluster):/;

/**
 * Whether `text` is a scope for the operator's own services. Only routes and these services give such a scope a
 * meaning.
 */
export function isOwnScope(text: string): boolean {
  return scopeToken.test(text) && !reserved.test(text);
}

export const ownScopeSchema = z
  .string()
  .refine(isOwnScope, 'expected a scope such as orders:read that does not begin with messages:, queues: or cluster:');
