import { join } from 'node:path';
import { ClusterClient } from '@grapevine/bff-core/cluster-client/cluster-client.ts';
import { IdentitySigner } from '@grapevine/shared/identity/identity.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { systemRandom } from '@grapevine/shared/ports/random.ts';
import { freeBasePort } from '../../../fixtures/free-base-port.ts';
import { readIdentityKey } from '../../../fixtures/key-files.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { NodeFamily, type NodeFamilyOptions } from '../../node-process.ts';

export const names = ['node-1', 'node-2', 'node-3'];

export type QueueNodes = Awaited<ReturnType<typeof startQueueNodes>>;

/** Starts three voters, or those with these numbers, and a client for them, as a BFF has one. */
export async function startQueueNodes(
  resources: AsyncDisposableStack,
  options: Partial<NodeFamilyOptions> = {},
  numbers = [1, 2, 3],
) {
  const { path: dataDir } = resources.use(await temporaryFolder());
  const basePort = await freeBasePort(3);
  const environment = { GRAPEVINE_NODE__QUEUES__VOTERS: JSON.stringify(names) };
  const family = resources.use(await NodeFamily.create({ dataDir, basePort, environment, ...options }));
  const nodes = await Promise.all(numbers.map((number) => family.start(number)));
  const client = new ClusterClient({
    name: 'bff-service',
    seeds: numbers.map((number) => `http://127.0.0.1:${basePort + number}`),
    signer: new IdentitySigner(readIdentityKey(join(dataDir, 'cluster.key'), 'node-identity'), 'node', systemClock),
    clock: systemClock,
    random: systemRandom,
    requestTimeoutMs: 30_000,
  });
  resources.defer(() => client.stop());
  return { family, nodes, client };
}
