import type { Config } from '@grapevine/shared/config/schema.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { openTracing } from '@grapevine/shared/run-service/open-tracing.ts';
import type { StartedService } from '@grapevine/shared/run-service/run-service.ts';
import { createMetrics } from '@grapevine/shared/telemetry/metrics.ts';
import type { Logger } from 'pino';
import { type NodeHttpOptions, startNodeHttp } from '../api/server.ts';
import type { ClusterNode } from '../node/cluster-node.ts';
import { DepthLimits } from '../queues/driver/backlog/depth-limits.ts';
import { type OpenQueues, openQueues } from '../queues/driver/open-queues.ts';
import { observeQueues } from '../queues/driver/queue-metrics.ts';
import { nodeHeadVerifier } from '../replication/crypto/ed25519.ts';
import { nodeTreeHash } from '../replication/crypto/node-tree-hash.ts';
import { retireOriginKey } from '../storage/data-folder/origin-key.ts';
import { type NodeData, openData } from './open-data.ts';
import { type NodeNetwork, openNetwork } from './open-network.ts';
import { startComparison } from './start-comparison.ts';
import { startPruning } from './start-pruning.ts';
import { startReplication } from './start-replication.ts';
import { startUpkeep } from './start-upkeep.ts';
import type { Startup } from './startup.ts';
import { watchMembers } from './watch-members.ts';
import { watchUsage } from './watch-usage.ts';

/** Time for pending requests after a stop signal, in milliseconds. It is shorter than the time for the whole stop. */
const drainMs = 4_000;
/**
 * Time in which callers learn that this node is stopping, in milliseconds. They still use idle connections in this
 * time.
 */
const idleGraceMs = 2_000;

/**
 * Starts one node. Throws the errors of `openData` and `openNetwork`, or `PORT_TAKEN`. After an error, everything is
 * closed again.
 */
export async function startNode(config: Config, logger: Logger): Promise<StartedService> {
  const { name } = config.node;
  await using opened = new AsyncDisposableStack();
  const startup: Startup = { config, logger, metrics: createMetrics('cluster-node', name), opened };
  const tracing = await openTracing(config.tracing, { name, instance: name }, logger);
  opened.defer(() => tracing?.stop());
  const data = await openData(startup);
  const network = await openNetwork(startup, data);
  const stopping = new AbortController();
  const node = startReplication(startup, data, network, stopping.signal);
  const ended = endWhenRetired(startup, node);
  const members = watchMembers(startup, data, network, node, stopping.signal);
  const comparison = startComparison(startup, data, node, members);
  if (!config.node.gossip.insecure) {
    node.fitness.members = members;
    node.fitness.comparison = comparison;
  }
  const queues = startQueues(startup, data, network, node, () => members.clock.usualMs());
  node.roster = members.roster;
  node.comparison = comparison;
  node.pruning = startPruning(startup, data, node, { members, comparison });
  startUpkeep(startup, data, node, queues, members);
  // Before these tasks stop: a request to a member that hangs would delay that.
  opened.defer(() => stopping.abort());
  watchUsage(startup, data, node);
  const httpPort = await serveApi(startup, network, {
    service: node,
    queues: queues?.service,
    conditional: queues?.conditional,
    tracing,
  });
  opened.defer(() => queues?.driver.handOver());
  const running = opened.move();
  return {
    parts: [{ name, stop: () => running.disposeAsync() }],
    ports: { http: httpPort, udp: network.transport.address.port },
    reload: async () => {
      await Promise.all([network.keys.reload(), network.tls?.reload()]);
    },
    ended,
  };
}

/**
 * All state of a process belongs to its origin, so a restart is the simplest way to a new one. Resolves with the reason
 * for it.
 */
function endWhenRetired({ config, logger }: Startup, node: ClusterNode): Promise<string> {
  return new Promise((end) => {
    node.driver.events.once('retired', (reason) => {
      retireOriginKey(config.node.dataDir, node.origin);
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
  usualMs: () => number,
): OpenQueues | undefined {
  const { config, logger, metrics, opened } = startup;
  const queues = openQueues({ settings: config.node, node, store, bootEpoch, access, usualMs, logger });
  if (queues === undefined) return undefined;
  const { driver } = queues;
  const depthLimits = new DepthLimits({
    origin: node.origin,
    reading: (topic) => (driver.hasStarted ? driver.queues.known.groups.reading(topic) : []),
    store: store.log.flushed,
    clock: systemClock,
    onError: (error) => logger.warn({ err: error }, 'the unsettled messages of a group were not counted'),
  });
  node.admission = depthLimits;
  node.driver.events.on('committed', (segments) => depthLimits.committed(segments));
  node.driver.events.on('committed', (segments) => driver.committed(segments));
  node.driver.events.on('logReplaced', (origin, adopted) => driver.logReplaced(origin, adopted));
  node.driver.events.on('stepped', () => driver.review());
  node.fitness.events.on('compared', () => driver.reviewNow());
  opened.defer(() => driver.stop());
  observeQueues(metrics, driver, queues.backlogs, depthLimits);
  return queues;
}

/** Returns the port. */
async function serveApi(
  { config, logger, metrics, opened }: Startup,
  { verifier, access, tls }: NodeNetwork,
  served: Pick<NodeHttpOptions, 'service' | 'queues' | 'conditional' | 'tracing'>,
): Promise<number> {
  const { name, host, httpPort: port, maxBodyBytes, maxStreams } = config.node;
  const checks = { headVerifier: nodeHeadVerifier, treeHash: nodeTreeHash };
  const portFlag = 'node.httpPort or GRAPEVINE_NODE__HTTP_PORT';
  const http = await startNodeHttp(
    {
      ...served,
      ...checks,
      verifier,
      access,
      tls,
      metrics,
      logger,
      clock: systemClock,
      maxBodyBytes,
      maxStreams,
      cell: config.cell,
    },
    { name: `${name} HTTP`, host, port, portFlag, drainMs, idleGraceMs },
  );
  opened.defer(() => http.stop());
  return http.port;
}
