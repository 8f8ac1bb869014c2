import { nodeTreeHash } from '../network/crypto/node-tree-hash.ts';
import type { ClusterNode } from '../node/cluster-node.ts';
import type { OpenQueues } from '../queues/driver/open-queues.ts';
import type { Members } from '../reconciliation/members/members.ts';
import type { DataCorruption } from '../store/corruption.ts';
import type { NodeData } from './open-data.ts';

/** The parts of a node that its background work uses. */
export interface UpkeepParts {
  readonly data: NodeData;
  readonly node: ClusterNode;
  readonly queues: OpenQueues | undefined;
  readonly members: Members;
}

/** What every task that destroys data needs. The clock is never ahead of the clocks of most members. */
export function erasing({ data, node, members }: UpkeepParts) {
  const onCorruption = (corruption: DataCorruption): void => node.suspect(corruption);
  return { store: data.store.log, hash: nodeTreeHash, clock: members.clock, onCorruption };
}
