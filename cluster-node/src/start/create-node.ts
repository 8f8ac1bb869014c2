import { CheckBudgets } from '../message-schemas/check-budgets.ts';
import { MessageSchemas } from '../message-schemas/message-schemas.ts';
import { ClusterNode } from '../node/cluster-node.ts';
import { LocalEligibility } from '../node/local-eligibility.ts';
import { observeNode } from '../node/node-metrics.ts';
import type { QueueFacts } from '../node/queue-facts.ts';
import type { Members } from '../reconciliation/members/members.ts';
import type { DataCorruption } from '../store/corruption.ts';
import { createComparison } from './create-comparison.ts';
import { createDriver } from './create-driver.ts';
import { createIntegrity } from './create-integrity.ts';
import { createMembers, listenForTimes } from './create-members.ts';
import { createPruning } from './create-pruning.ts';
import { createReplica } from './create-replica.ts';
import type { NodeNetwork } from './join-network.ts';
import type { NodeData } from './open-data.ts';
import type { Startup } from './startup.ts';

/** Builds a node without its work queues, and starts nothing. `stopping` ends the node's requests to other nodes. */
export function createNode(
  startup: Startup,
  data: NodeData,
  network: NodeNetwork,
  queues: QueueFacts,
  stopping: AbortSignal,
): { readonly node: ClusterNode; readonly members: Members } {
  const { config, clock, metrics } = startup;
  const { store, signer, bodies, disk, reserve } = data;
  const { insecure } = config.node.gossip;

  // These three functions lead to parts that are built further down. Only a running node calls them.
  const hasDiskTrouble = (): boolean => driver.diskTrouble !== undefined;
  const onCorruption = (corruption: DataCorruption): void => node.suspect(corruption);
  const writeSchema: ClusterNode['writeRecord'] = (record, concern) => node.writeRecord(record, concern);

  const replica = createReplica(startup, data, network, { ...queues, hasDiskTrouble });
  const members = createMembers(startup, data, network, { replica, onCorruption }, stopping);
  const schemas = new MessageSchemas(store.schemas, writeSchema, new CheckBudgets(startup.clock));
  const driver = createDriver(startup, data, network, { replica, members, schemas });
  const comparison = createComparison(startup, data, driver, members);
  const cluster = insecure ? undefined : { members, comparison };
  const node = new ClusterNode({
    name: config.node.name,
    voters: config.node.queues.voters,
    signer,
    store: store.log,
    views: store.views,
    revocations: store.revocations,
    bodies,
    disk,
    schemas,
    driver,
    members,
    comparison,
    pruning: createPruning(startup, data, { replica, members, comparison, onCorruption }),
    integrity: createIntegrity(startup, data, network, { driver, roster: members.roster }, stopping),
    eligibility: new LocalEligibility({ driver, cluster, queues, reserve, clock }),
    queues,
    clock,
  });
  // In insecure mode, anyone could send a time.
  if (!insecure) listenForTimes(members, network, node);
  observeNode(metrics, node, network.transport.counts, network.datagrams.counts);
  return { node, members };
}
