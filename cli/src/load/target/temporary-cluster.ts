import { mkdtemp, rm } from 'node:fs/promises';
import { constants, tmpdir } from 'node:os';
import { join } from 'node:path';
import { loadConfig } from '@grapevine/shared/config/load.ts';
import { type Random, systemRandom } from '@grapevine/shared/ports/random.ts';
import { CommandError } from '../../command-error.ts';
import type { Context, HostProcess } from '../../context.ts';
import type { ClusterFile } from '../../files/cluster-file.ts';
import { nodeArgumentsOf, serviceEnvironment } from '../../services.ts';
import { childProcesses, defaultStopDeadlineMs } from '../../supervisor/child.ts';
import { type ClusterObserver, runLocalCluster } from '../../supervisor/local-cluster.ts';
import { nodeHttpOffset, nodeUdpOffset, type ServiceName } from '../../supervisor/plan.ts';
import { defaultStartIdleMs } from '../../supervisor/supervisor.ts';
import { codeOf } from '../checks/check.ts';
import { waitUntil } from '../checks/wait-until.ts';
import type { LoadOptions } from '../options.ts';
import type { FaultyCluster } from './faults.ts';
import { manySubscribers } from './many-subscribers.ts';
import { ProxyNetwork } from './proxy-network.ts';
import type { OwnTarget } from './target.ts';

export const nodeCount = 3;
/** Without rate limits for clients, because a run would measure the limits instead of the cluster. */
export const withoutRateLimits = {
  GRAPEVINE_GATEWAY__RATE_LIMIT__PRINCIPAL: '{ perSecond: 1000000, burst: 1000000 }',
  GRAPEVINE_GATEWAY__RATE_LIMIT__ADDRESS: '{ perSecond: 1000000, burst: 1000000 }',
};
/**
 * The host by which the nodes know each other when a proxy is between them. (On Linux, all of 127.0.0.0/8 is loopback.)
 */
export const proxyHost = '127.0.1.1';
/** All ports of the cluster then lie below 32,768, where Linux's range of ephemeral ports begins. */
const basePorts = { first: 25_000, count: 6_700 };
/** Number of base ports to try: other programs may use some. */
const maxAttempts = 20;
/** Deadline for the restart of a node on a very busy machine, in milliseconds. */
const restartMs = 120_000;

type ClusterOptions = Pick<LoadOptions, 'chaos' | 'subscribers' | 'pushes'>;

/**
 * Starts a cluster in a temporary directory, which is removed when the cluster ends. Rejects if `signal` aborts first.
 */
export async function startTemporaryCluster(
  options: ClusterOptions,
  context: Context,
  signal: AbortSignal,
): Promise<OwnTarget> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await startAt(basePorts.first + systemRandom.below(basePorts.count), options, context, signal);
    } catch (error) {
      const isTaken = /PORT_TAKEN|EADDRINUSE/.test(`${codeOf(error)} ${error}`);
      if (!isTaken || attempt === maxAttempts) throw error;
    }
  }
}

/** Opens a proxy between the nodes of a cluster with this base port. */
export function openNetwork(basePort: number, random: Random): Promise<ProxyNetwork> {
  return ProxyNetwork.open({
    nodes: nodeCount,
    udpPort: (number) => basePort + nodeUdpOffset + number,
    httpPort: (number) => basePort + nodeHttpOffset + number,
    hostOf: () => proxyHost,
    random,
  });
}

async function startAt(
  basePort: number,
  options: ClusterOptions,
  { host, root }: Context,
  signal: AbortSignal,
): Promise<OwnTarget> {
  await using starting = new AsyncDisposableStack();
  const dataDir = await mkdtemp(join(tmpdir(), 'grapevine-load-'));
  starting.defer(() => rm(dataDir, { recursive: true, force: true }));
  const dropsDatagrams = options.chaos.includes('drop');
  const network = dropsDatagrams ? starting.use(await openNetwork(basePort, systemRandom).catch(explain)) : undefined;
  const environment = { ...serviceEnvironment(root), ...environmentOf(options, host) };
  const config = loadConfig({ environment });
  const commandOf = (service: ServiceName): [string, ...string[]] => [
    host.execPath,
    ...nodeArgumentsOf(root, service, host.env['NODE_OPTIONS']),
  ];
  const cluster = new TemporaryCluster(host);
  const stop = new AbortController();
  const abort = (): void => stop.abort();
  signal.addEventListener('abort', abort);
  const running = runLocalCluster(
    {
      ...{ nodes: nodeCount, basePort, dataDir, config, configFile: undefined, environment, host },
      createPart: childProcesses(commandOf),
      stopDeadlineMs: defaultStopDeadlineMs,
      startIdleMs: defaultStartIdleMs,
    },
    cluster,
    stop.signal,
  );
  starting.defer(async () => {
    abort();
    await running.catch(() => {});
  });
  // Once the cluster is ready, it has to outlive an interruption, for the checks.
  const file = await Promise.race([cluster.started, running]).finally(() => signal.removeEventListener('abort', abort));
  if (file === undefined) throw new CommandError('stopped before the cluster was ready.');
  const resources = starting.move();
  const pushes = config.node.gossip.push ? '' : ' without pushes';
  return {
    url: file.gateway,
    tokens: file.tokens,
    dataDir,
    description: `${nodeCount} nodes${pushes}, the BFFs and the gateway on this machine`,
    cluster,
    network,
    [Symbol.asyncDispose]: () => resources.disposeAsync(),
  };
}

/**
 * Of the user's settings, only the gossip settings apply. Other settings could connect the cluster to a real archive or
 * peer.
 */
function environmentOf({ chaos, subscribers, pushes }: ClusterOptions, { env }: HostProcess) {
  const inherited = Object.entries(env).filter(([name]) => !/^GRAPEVINE_(?!NODE__GOSSIP__)|^NOTIFY_SOCKET$/.test(name));
  return {
    ...Object.fromEntries(inherited),
    ...withoutRateLimits,
    ...(subscribers !== undefined && manySubscribers(subscribers)),
    ...(chaos.includes('drop') && { GRAPEVINE_NODE__ADVERTISE_HOST: proxyHost }),
    ...(!pushes && { GRAPEVINE_NODE__GOSSIP__PUSH: 'false' }),
  };
}

function explain(cause: unknown): never {
  if (codeOf(cause) !== 'EADDRNOTAVAIL') throw cause;
  throw new CommandError(
    `--chaos drop needs the address ${proxyHost}; on macOS, add it with: sudo ifconfig lo0 alias ${proxyHost}`,
  );
}

/** Follows the processes of the cluster through the events of its supervisor. */
class TemporaryCluster implements ClusterObserver, FaultyCluster {
  readonly #host: HostProcess;
  readonly #ready = Promise.withResolvers<ClusterFile>();
  /** The ids of the processes that are ready, by name. */
  readonly #pids = new Map<string, number>();
  readonly started = this.#ready.promise;
  nodes: FaultyCluster['nodes'] = [];

  constructor(host: HostProcess) {
    this.#host = host;
  }

  ready(file: ClusterFile): void {
    this.nodes = file.processes.filter(({ udp }) => udp !== undefined);
    for (const { name, pid } of file.processes) this.#pids.set(name, pid);
    this.#ready.resolve(file);
  }

  event(event: Parameters<ClusterObserver['event']>[0]): void {
    if (event.type === 'ready') this.#pids.set(event.name, event.pid);
    else this.#pids.delete(event.name);
  }

  slowStart(): void {}
  waitingForPredecessor(): void {}
  stopping(): void {}
  stopped(): void {}

  async signal(name: string, signal: number): Promise<void> {
    const pid = this.#pids.get(name);
    if (pid === undefined) throw new Error(`${name} is not running`);
    this.#host.kill(pid, signal);
  }

  async killAndAwait(name: string): Promise<void> {
    await this.signal(name, constants.signals.SIGKILL);
    this.#pids.delete(name);
    if (!(await waitUntil(() => this.#pids.has(name), restartMs))) {
      throw new Error(`${name} was not ready again within ${restartMs / 1_000} s`);
    }
  }
}
