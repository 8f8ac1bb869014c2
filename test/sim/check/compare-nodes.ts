import { nodeTreeHash } from '@grapevine/cluster-node/network/crypto/node-tree-hash.ts';
import { compareHeads } from '@grapevine/shared/contracts/cluster/compare-heads.ts';
import type { Comparison, OriginComparison } from '@grapevine/shared/contracts/node-api.ts';
import { toHex } from '@grapevine/shared/encoding/bytes.ts';
import { rootAt } from '@grapevine/shared/merkle/tree-reader.ts';
import type { SimNode } from '../sim-node.ts';
import { SafetyViolation } from './violation.ts';

/** What `GET /v1/compare` would return for two running nodes, from the state that both report. */
export function compareNodes(a: SimNode, b: SimNode): Promise<Comparison> {
  return compareHeads(sideOf(a), sideOf(b), async (side, origin, size) =>
    toHex(rootAt((side === 'a' ? a : b).disk.log.tree(origin), nodeTreeHash, size)),
  );
}

/** Throws when a comparison contradicts the sizes of the logs, in a cluster without forks. */
export function requireNoFork({ origins, ...comparison }: Comparison): void {
  const wrong = origins.find(({ state, sizeA, sizeB }) => state !== stateOf(sizeA, sizeB));
  if (wrong !== undefined) {
    const { origin, state, sizeA, sizeB } = wrong;
    throw new SafetyViolation('C10', `${origin} was called ${state}, with ${sizeA} and ${sizeB} entries`);
  }
  const isEqual = origins.every(({ sizeA, sizeB }) => sizeA === sizeB);
  if ((comparison.verdict === 'equal') === isEqual) return;
  throw new SafetyViolation('C10', `${comparison.a} and ${comparison.b} were called ${comparison.verdict}`);
}

function stateOf(sizeA: number, sizeB: number): OriginComparison['state'] {
  if (sizeA === sizeB) return 'equal';
  return sizeA < sizeB ? 'behind' : 'ahead';
}

function sideOf({ name, replica }: SimNode) {
  const heads = replica?.flushed.heads() ?? [];
  return { node: name, heads: heads.map(({ origin, size, root }) => ({ origin, size, root: toHex(root) })) };
}
