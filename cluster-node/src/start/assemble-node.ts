import type { Config } from '@grapevine/shared/config/schema.ts';
import { ProgressLog } from '@grapevine/shared/progress/progress-log.ts';
import { startNodeHttp } from '../api/server.ts';
import { Scheduler } from '../background/scheduler.ts';
import { nodeHeadVerifier } from '../network/crypto/ed25519.ts';
import { nodeTreeHash } from '../network/crypto/node-tree-hash.ts';
import type { ClusterNode } from '../node/cluster-node.ts';
import { DepthLimits } from '../queues/driver/backlog/depth-limits.ts';
import { type OpenQueues, openQueues } from '../queues/driver/open-queues.ts';
import { observeQueues } from '../queues/driver/queue-metrics.ts';
import type { Members } from '../reconciliation/members/members.ts';
import { retireOriginKey } from '../store/data-folder/origin-key.ts';
import { createComparison } from './create-comparison.ts';
import { createMembers } from './create-members.ts';
import { createPruning } from './create-pruning.ts';
import { joinNetwork, type NodeNetwork } from './join-network.ts';
import type { NodePorts } from './node-ports.ts';
import { type NodeData, openData } from './open-data.ts';
import { startReplication } from './start-replication.ts';
import type { Startup } from './startup.ts';
import { upkeepOf } from './upkeep.ts';

export interface AssembledNode {
  readonly node: ClusterNode;
  /** Undefined if no voters are configured. */
  readonly queues: OpenQueues | undefined;
  readonly ports: { readonly http: number; readonly udp: number };
  /** Resolves with a reason if the node has to be stopped and started again. */
  readonly ended: Promise<string>;
  /** Checks keys and certificates for changes immediately. */
  reload(): Promise<void>;
  stop(): Promise<void>;
}

/**
 * Builds a whole node and starts it, in production and in the simulator. Throws the errors of `openData` and
 * `joinNetwork`, or `PORT_TAKEN`. After an error, everything is closed again.
 */
export async function assembleNode(config: Config, ports: NodePorts): Promise<AssembledNode> {
  await using opened = new AsyncDisposableStack();
  const startup: Startup = { ...ports, config, opened, progress: new ProgressLog(ports.logger, ports.clock) };
  const data = await openData(startup);
  const network = await joinNetwork(startup, data);
  const stopping = new AbortController();
  const node = startReplication(startup, data, network, stopping.signal);
  const ended = endWhenRetired(startup, node);
  const members = createMembers(startup, data, network, node, stopping.signal);
  data.store.views.clock = members.clock;
  const comparison = createComparison(startup, data, node, members);
  if (!config.node.gossip.insecure) {
    node.fitness.members = members;
    node.fitness.comparison = comparison;
  }
  const queues = startQueues(startup, data, network, node, members);
  const pruning = createPruning(startup, data, node, { members, comparison });
  node.roster = members.roster;
  node.comparison = comparison;
  node.pruning = pruning;

  const scheduler = new Scheduler(ports.clock, ports.logger);
  opened.defer(async () => {
    // The tasks must not wait for a member or an archive that hangs.
    stopping.abort();
    await Promise.all([scheduler.stop(), node.integrity.repairs.stop(), data.archived?.archive.close()]);
  });
  scheduler.start(upkeepOf(startup, { data, node, queues, members, comparison, pruning }));
  const http = await serveApi(startup, network, node, queues);
  opened.defer(() => queues?.driver.handOver());
  const running = opened.move();
  return {
    node,
    queues,
    ports: { http, udp: network.transport.address.port },
    ended,
    reload: network.reload,
    stop: () => running.disposeAsync(),
  };
}

/**
 * All state of a process belongs to its origin, so a restart is the simplest way to a new one. Resolves with the reason
 * for it.
 */
function endWhenRetired({ folder, logger }: Startup, node: ClusterNode): Promise<string> {
  return new Promise((end) => {
    node.driver.events.once('retired', (reason) => {
      retireOriginKey(folder, node.origin);
      logger.error({ origin: node.origin, reason }, 'retired this origin; restarting with a new one');
      end(`moving to a new origin: ${reason}`);
    });
  });
}

/** Returns undefined if no voters are configured. */
function startQueues(
  startup: Startup,
  { store, bootEpoch }: NodeData,
  { access }: NodeNetwork,
  node: ClusterNode,
  members: Members,
): OpenQueues | undefined {
  const { config, folder, clock, random, cpu, logger, metrics, opened } = startup;
  const ports = { folder, clock: startup.lastingClock, random, cpu, logger };
  const usualMs = () => members.clock.usualMs();
  const queues = openQueues({ ...ports, usualMs, settings: config.node, node, store, bootEpoch, access });
  if (queues === undefined) return undefined;
  const { driver, newQueues } = queues;
  const depthLimits = new DepthLimits({
    origin: node.origin,
    reading: (topic) => (driver.hasStarted ? driver.queues.known.groups.reading(topic) : []),
    store: store.log.flushed,
    clock,
    onError: (error) => logger.warn({ err: error }, 'the unsettled messages of a group were not counted'),
  });
  node.admission = depthLimits;
  node.driver.events.on('committed', (segments) => depthLimits.committed(segments));
  node.driver.events.on('committed', (segments) => driver.committed(segments));
  node.driver.events.on('committed', (segments) => newQueues.committed(segments));
  node.driver.events.on('logReplaced', (origin, adopted) => driver.logReplaced(origin, adopted));
  node.driver.events.on('stepped', () => driver.review());
  node.driver.events.on('stepped', () => newQueues.review());
  node.fitness.events.on('compared', () => driver.reviewNow());
  opened.defer(() => driver.stop());
  observeQueues(metrics, driver, queues.backlogs, depthLimits);
  return queues;
}

/** Returns the port. */
async function serveApi(
  { config, clock, random, cpu, logger, metrics, tracing, opened }: Startup,
  { verifier, access, serve }: NodeNetwork,
  service: ClusterNode,
  queues: OpenQueues | undefined,
): Promise<number> {
  const { maxBodyBytes, maxStreams } = config.node;
  const served = { service, queues: queues?.service, conditional: queues?.conditional, newQueues: queues?.newQueues };
  const checks = { verifier, headVerifier: nodeHeadVerifier, treeHash: nodeTreeHash };
  const ports = { access, clock, random, cpu, logger, metrics, tracing };
  const http = await startNodeHttp(
    { ...served, ...checks, ...ports, maxBodyBytes, maxStreams, cell: config.cell },
    serve,
  );
  opened.defer(() => http.stop());
  return http.port;
}
