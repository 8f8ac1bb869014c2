import type { Config } from '@grapevine/shared/config/schema.ts';
import { ProgressLog } from '@grapevine/shared/progress/progress-log.ts';
import { startNodeHttp } from '../api/server.ts';
import { Scheduler } from '../background/scheduler.ts';
import { nodeHeadVerifier } from '../network/crypto/ed25519.ts';
import { nodeTreeHash } from '../network/crypto/node-tree-hash.ts';
import type { ClusterNode } from '../node/cluster-node.ts';
import type { OpenQueues } from '../queues/driver/open-queues.ts';
import { retireOriginKey } from '../store/data-directory/origin-key.ts';
import { createNode } from './create-node.ts';
import { createQueues, factsOf } from './create-queues.ts';
import { joinNetwork, type NodeNetwork } from './join-network.ts';
import type { NodePorts } from './node-ports.ts';
import { openData } from './open-data.ts';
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
  // The node and its work queues need each other. Only a running node asks for these facts.
  const queueFacts = factsOf(() => queues);
  const { node, members } = createNode(startup, data, network, queueFacts, stopping.signal);
  const queues = createQueues(startup, data, network, node, members);
  const ended = endWhenRetired(startup, node);

  node.driver.start();
  opened.defer(() => node.stop());
  opened.defer(() => queues?.driver.stop());
  network.registry.onChange((seeds) => node.driver.applySeeds(seeds));

  const scheduler = new Scheduler(ports.clock, ports.logger);
  opened.defer(async () => {
    // The tasks must not wait for a member or an archive that hangs.
    stopping.abort();
    await Promise.all([scheduler.stop(), node.integrity.repairs.stop(), data.archived?.archive.close()]);
  });
  scheduler.start(upkeepOf(startup, { data, node, queues, members }));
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
 * All state of a process belongs to its origin, so a restart is the simplest way to a new origin. Resolves with the
 * reason for the restart.
 */
function endWhenRetired({ directory, logger }: Startup, node: ClusterNode): Promise<string> {
  return new Promise((end) => {
    node.driver.events.once('retired', (reason) => {
      retireOriginKey(directory, node.origin);
      logger.error({ origin: node.origin, reason }, 'retired this origin; restarting with a new one');
      end(`moving to a new origin: ${reason}`);
    });
  });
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
