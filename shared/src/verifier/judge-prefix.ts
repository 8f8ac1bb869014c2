import type { PrefixProof } from '../contracts/cluster/audit.ts';
import { fromHex } from '../encoding/bytes.ts';
import { nobleTreeHash as hash } from '../merkle/tree-hash.ts';
import { verifyConsistency } from '../merkle/verify.ts';

interface TreeHead {
  readonly size: number;
  /** In hex. */
  readonly root: string;
}

/**
 * Decides whether two heads of a log belong to one history. `proof` names the root that the newer log had at the size
 * of the older head, with the path from there to the newer head. The caller checks who has signed the heads.
 *
 * - `invalid`: the path does not lead to the newer head. That says nothing about the log, as anyone can send a wrong
 *   path.
 * - `consistent`: the newer log begins with the older log.
 * - `forked`: the newer log provably had another root. Nobody who only relays the heads can forge that.
 */
export function judgePrefix(older: TreeHead, newer: TreeHead, proof: PrefixProof): 'invalid' | 'consistent' | 'forked' {
  const isValid = verifyConsistency({
    hash,
    from: older.size,
    fromRoot: fromHex(proof.root),
    to: newer.size,
    toRoot: fromHex(newer.root),
    path: proof.path.map(fromHex),
  });
  if (!isValid) return 'invalid';
  return proof.root === older.root ? 'consistent' : 'forked';
}
