import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { TreeHash } from '@grapevine/shared/merkle/tree-hash.ts';
import { ProvenTree } from '../../integrity/corruption/proven-tree.ts';
import type { ClusterNode } from '../../node/cluster-node.ts';

/** Returns the log of `origin`. Throws `NOT_FOUND` if it has fewer than `size` entries. */
export function requireLog(service: ClusterNode, treeHash: TreeHash, origin: string, size: number): ProvenTree {
  const head = service.head(origin);
  if (head !== undefined && size <= head.size) return new ProvenTree(service.log.tree(origin), head, treeHash);
  throw new GrapevineError(
    'NOT_FOUND',
    `Node ${service.name} has ${head?.size ?? 0} entries of origin ${origin}; expected at least ${size}.`,
  );
}
