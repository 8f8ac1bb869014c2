import { hash } from 'node:crypto';
import type { Caller } from '@grapevine/shared/bff/cluster-client/caller.ts';
import { z } from 'zod';

/** Has a worker's id for a `Lease` request. */
export const leaseRequestHeader = 'Grapevine-Lease-Request';

/** Long enough for any usual form of a random id. */
export const leaseRequestIdSchema = z.string().min(1).max(128);

/**
 * Returns the id by which nodes know a `Lease` request. It depends on the principal, so that nobody can abandon the
 * requests of others.
 */
export function leaseCallOf({ identity }: Caller, group: string, requestId: string): string {
  return hash('sha256', JSON.stringify([identity.subject, group, requestId])).slice(0, 16);
}
