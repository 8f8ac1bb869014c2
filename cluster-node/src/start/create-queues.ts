import type { ClusterNode } from '../node/cluster-node.ts';
import type { QueueFacts } from '../node/queue-facts.ts';
import { DepthLimits } from '../queues/driver/backlog/depth-limits.ts';
import { type OpenQueues, openQueues } from '../queues/driver/open-queues.ts';
import { observeQueues } from '../queues/driver/queue-metrics.ts';
import type { Members } from '../reconciliation/members/members.ts';
import type { NodeNetwork } from './join-network.ts';
import type { NodeData } from './open-data.ts';
import type { Startup } from './startup.ts';

interface LimitedQueues extends OpenQueues {
  readonly depthLimits: DepthLimits;
}

/** Returns undefined if no voters are configured. */
export function createQueues(
  startup: Startup,
  { store, bootEpoch }: NodeData,
  { access }: NodeNetwork,
  node: ClusterNode,
  members: Members,
): LimitedQueues | undefined {
  const { config, directory, clock, random, cpu, logger, metrics } = startup;
  const ports = { directory, clock: startup.lastingClock, random, cpu, logger };
  const agreedClock = members.clock;
  const queues = openQueues({ ...ports, agreedClock, settings: config.node, node, store, bootEpoch, access });
  if (queues === undefined) return undefined;
  const { driver, newQueues } = queues;
  const depthLimits = new DepthLimits({
    origin: node.origin,
    reading: (topic) => (driver.hasStarted ? driver.queues.known.groups.reading(topic) : []),
    store: store.log.flushed,
    clock,
    onError: (error) => logger.warn({ err: error }, 'the unsettled messages of a group were not counted'),
  });
  node.driver.events.on('committed', (segments) => depthLimits.committed(segments));
  node.driver.events.on('committed', (segments) => driver.committed(segments));
  node.driver.events.on('committed', (segments) => newQueues.committed(segments));
  node.driver.events.on('logReplaced', (origin, adopted) => driver.logReplaced(origin, adopted));
  node.driver.events.on('stepped', () => driver.review());
  node.driver.events.on('stepped', () => newQueues.review());
  node.eligibility.events.on('compared', () => driver.reviewNow());
  observeQueues(metrics, driver, queues.backlogs, depthLimits);
  return { ...queues, depthLimits };
}

export function factsOf(queues: () => LimitedQueues | undefined): QueueFacts {
  return {
    admission: () => queues()?.depthLimits,
    isSlow: () => queues()?.driver.progress.isSlow === true,
    recognizedSlots(origin) {
      const driver = queues()?.driver;
      return driver?.hasStarted ? driver.queues.recognizedSlots(origin) : 0n;
    },
  };
}
