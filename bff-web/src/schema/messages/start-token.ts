import type { ClusterClient } from '@grapevine/bff-core/cluster-client/cluster-client.ts';
import { readToken } from '../page-arguments.ts';

/**
 * Returns the token at which a subscription starts: `since`, or a token for the current state. The response begins only
 * after the token is known, so a client gets everything that is published once the response has begun.
 */
export async function startToken(cluster: ClusterClient, since: string | null | undefined): Promise<string> {
  return readToken(since, 'since') ?? (await cluster.currentToken());
}
