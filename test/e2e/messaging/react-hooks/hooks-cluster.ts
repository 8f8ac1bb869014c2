import { join } from 'node:path';
import { type ConnectOptions, connect, type Grapevine } from '@grapevine/client/connect.ts';
import type { GrantedScope } from '@grapevine/shared/contracts/scopes.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { systemRandom } from '@grapevine/shared/ports/random.ts';
import { signToken } from '../../../../cli/src/tokens/sign-token.ts';
import { readTokenKey } from '../../../../cli/src/tokens/token-keys.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { startCluster, stopCluster } from '../../cluster.ts';

/** What topics below `small/` keep. With a limit by size, a test decides when messages expire. */
export const smallBytes = 2 ** 21;

export interface HooksCluster {
  readonly gateway: string;
  readonly operator: Grapevine;
  /** By default, the token is that of an end user who may read and post everywhere. */
  token(subject: string, scope?: string, ttlSeconds?: number): Promise<string>;
  /** Returns a client that is closed with the cluster. */
  connect(options: Partial<ConnectOptions>): Grapevine;
  /** Publishes so much to a topic below `small/` that all its earlier messages expire, except `keptBytes` of them. */
  flood(topic: string, keptBytes?: number): Promise<void>;
}

/** Starts Grapevine in one process, until `resources` are disposed. */
export async function startHooksCluster(
  resources: AsyncDisposableStack,
  nodes = 1,
  directory?: string,
): Promise<HooksCluster> {
  const dataDir = directory ?? resources.use(await temporaryFolder()).path;
  const environment = {
    GRAPEVINE_NODE__RETENTION: JSON.stringify([{ topics: 'small/*', maxBytes: smallBytes }]),
    GRAPEVINE_GATEWAY__AUTH__CLOCK_SKEW_SECONDS: '0',
  };
  const cluster = resources.adopt(await startCluster({ dataDir, single: true, nodes, environment }), stopCluster);
  const key = await readTokenKey(join(dataDir, 'secrets'), 'EdDSA');
  const clientOf = (options: Partial<ConnectOptions>): Grapevine =>
    resources.adopt(connect({ url: cluster.gateway, ...options }), (one) => one.close());
  const operator = clientOf({ token: cluster.tokens.operator });
  return {
    gateway: cluster.gateway,
    operator,
    connect: clientOf,
    token(subject, scope = 'messages:read messages:post', ttlSeconds = 3_600) {
      const scopes = scope.split(' ') as GrantedScope[];
      const claims = { subject, scopes, ttlSeconds, issuer: 'grapevine', audience: 'grapevine' };
      return signToken(claims, 'EdDSA', key, systemClock, systemRandom);
    },
    async flood(topic, keptBytes = 0) {
      const parts = 9;
      // A stored message is about 100 bytes longer than its body.
      const body = 'x'.repeat(Math.ceil((smallBytes - keptBytes) / parts) - (keptBytes && 100));
      for (let i = 0; i < parts; i++) await operator.publish(topic, body);
    },
  };
}
