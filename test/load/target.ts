import { systemRandom } from '@grapevine/shared/ports/random.ts';
import { readClusterFile } from '../../cli/src/files/cluster-file.ts';
import { ProxyNetwork } from '../e2e/chaos/proxy-network.ts';
import { type Cluster, startCluster, stopCluster } from '../e2e/cluster.ts';
import { freeBasePort } from '../fixtures/free-base-port.ts';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';
import type { Tokens } from './workload.ts';

/** The cluster under load. */
export interface Target {
  /** The gateway, without a slash at the end. */
  readonly url: string;
  readonly tokens: Tokens & { readonly operator: string };
  /** The folder with its keys, if it runs on this machine. */
  readonly dataDir?: string;
  /** Shown in the report. */
  readonly description: string;
}

/** A temporary cluster, in which the run may cause faults. */
export interface OwnTarget extends Target, AsyncDisposable {
  readonly cluster: Cluster;
  readonly network: ProxyNetwork | undefined;
}

const nodeCount = 3;
/** Without rate limits for clients, because a run would measure the limits instead of the cluster. */
const withoutRateLimits = {
  GRAPEVINE_GATEWAY__RATE_LIMIT__PRINCIPAL: '{ perSecond: 1000000, burst: 1000000 }',
  GRAPEVINE_GATEWAY__RATE_LIMIT__ADDRESS: '{ perSecond: 1000000, burst: 1000000 }',
};
/**
 * The host by which the nodes know each other when a proxy is between them. (On Linux, all of 127.0.0.0/8 is loopback.)
 */
const proxyHost = '127.0.1.1';

/** The cluster that runs from `dataDir`; undefined when none does. */
export async function runningTarget(dataDir: string): Promise<Target | undefined> {
  const file = await readClusterFile(dataDir);
  if (file === undefined) return undefined;
  const { gateway, tokens } = file;
  return { url: gateway, tokens, dataDir, description: `the running cluster at ${gateway}` };
}

/**
 * Starts a cluster in a temporary folder. With `dropsDatagrams`, the nodes communicate through a proxy. `settings` are
 * additional ones.
 */
export async function startOwnTarget(
  dropsDatagrams: boolean,
  settings: Readonly<Record<string, string>> = {},
): Promise<OwnTarget> {
  await using starting = new AsyncDisposableStack();
  const { path: dataDir } = starting.use(await temporaryFolder());
  const basePort = await freeBasePort(nodeCount);
  const network = dropsDatagrams ? starting.use(await openNetwork(basePort)) : undefined;
  const environment = {
    ...withoutRateLimits,
    ...settings,
    ...(network === undefined ? {} : { GRAPEVINE_NODE__ADVERTISE_HOST: proxyHost }),
  };
  const cluster = starting.adopt(await startCluster({ dataDir, nodes: nodeCount, basePort, environment }), stopCluster);
  const resources = starting.move();
  return {
    url: cluster.gateway,
    tokens: cluster.tokens,
    dataDir,
    description: `${nodeCount} nodes, both BFFs and the gateway on this machine`,
    cluster,
    network,
    [Symbol.asyncDispose]: () => resources.disposeAsync(),
  };
}

/** The ports that `planCluster` assigns. */
function openNetwork(basePort: number): Promise<ProxyNetwork> {
  return ProxyNetwork.open({
    nodes: nodeCount,
    udpPort: (number) => basePort - 880 + number,
    httpPort: (number) => basePort - 980 + number,
    hostOf: () => proxyHost,
    random: systemRandom,
  });
}
