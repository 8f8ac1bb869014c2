import { join } from 'node:path';
import { connect, type Grapevine } from '@grapevine/client/connect.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { systemRandom } from '@grapevine/shared/ports/random.ts';
import { signToken } from '../../../../cli/src/tokens/sign-token.ts';
import { readTokenKey } from '../../../../cli/src/tokens/token-keys.ts';
import type { Cluster } from '../../cluster.ts';

/** Returns the client of an end user that may only post to `topics`. */
export function clientOf(cluster: Cluster, subject: string, topics: string): Promise<Grapevine> {
  return clientWith(cluster, subject, [`messages:post:${topics}`]);
}

export async function clientWith(cluster: Cluster, subject: string, scopes: string[]): Promise<Grapevine> {
  const key = await readTokenKey(join(cluster.dataDir, 'secrets'), 'EdDSA');
  const claims = { subject, scopes, ttlSeconds: 3_600, issuer: 'grapevine', audience: 'grapevine' };
  return connect({ url: cluster.gateway, token: await signToken(claims, 'EdDSA', key, systemClock, systemRandom) });
}
