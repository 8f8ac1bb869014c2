import { systemRandom } from '@grapevine/shared/ports/random.ts';
import type { FaultyCluster } from '../../../../cli/src/load/target/faults.ts';
import type { OwnTarget } from '../../../../cli/src/load/target/target.ts';
import {
  nodeCount,
  openNetwork,
  proxyHost,
  withoutRateLimits,
} from '../../../../cli/src/load/target/temporary-cluster.ts';
import { freeBasePort } from '../../../fixtures/free-base-port.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { type Cluster, startCluster, stopCluster } from '../../cluster.ts';

/** Like the temporary cluster of `grapevine load --chaos drop`, but one that tests can look into. */
export interface ProxiedTarget extends OwnTarget {
  readonly cluster: Cluster & FaultyCluster;
}

export async function startProxiedTarget(settings: Readonly<Record<string, string>>): Promise<ProxiedTarget> {
  await using starting = new AsyncDisposableStack();
  const { path: dataDir } = starting.use(await temporaryFolder());
  const basePort = await freeBasePort(nodeCount);
  const network = starting.use(await openNetwork(basePort, systemRandom));
  const environment = { ...withoutRateLimits, ...settings, GRAPEVINE_NODE__ADVERTISE_HOST: proxyHost };
  const cluster = starting.adopt(await startCluster({ dataDir, nodes: nodeCount, basePort, environment }), stopCluster);
  const signal = async (name: string, number: number) => void process.kill((await cluster.process(name)).pid, number);
  const resources = starting.move();
  return {
    url: cluster.gateway,
    tokens: cluster.tokens,
    dataDir,
    description: 'the cluster of this test',
    cluster: Object.assign(cluster, { signal }),
    network,
    [Symbol.asyncDispose]: () => resources.disposeAsync(),
  };
}
