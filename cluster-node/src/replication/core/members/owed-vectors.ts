import { covers, type Vector } from '@grapevine/shared/contracts/positions/consistency-token.ts';

/**
 * Records the vector of a member, which this node has to catch up with. The first vector stays, because each later
 * vector would add more to fetch. The first vector is replaced only if the member has lost some of the entries in it,
 * which then may exist nowhere.
 */
export function noteVector(vectors: Map<string, Vector>, member: string, vector: Vector): void {
  const first = vectors.get(member);
  if (first === undefined || !covers(vector, first)) vectors.set(member, vector);
}
