/** Proves that the heads of one log belong to one history. */
import type { SignedHeadJson } from '../../contracts/node-api.ts';
import { nobleHeadVerifier } from '../../log/head.ts';
import { signedHeadOf } from '../signed-head.ts';
import { verifyConsistencyProof, verifyForkProof } from '../verify-consistency.ts';
import type { AuditedNodes } from './audited-nodes.ts';
import type { Fork, InvalidResponse } from './report.ts';

/** A signed head, and the nodes that showed it: none if it is only remembered. */
export interface ShownHead {
  readonly head: SignedHeadJson;
  readonly nodes: readonly string[];
}

export interface Comparison {
  /** The largest head of any node. Unless there are findings, its log begins with those of all heads up to its size. */
  readonly largest: ShownHead | undefined;
  readonly findings: readonly (Fork | InvalidResponse)[];
}

/** Compares the heads of the responding nodes, and the remembered one. Equal heads need no request. */
export async function compareHeads(
  nodes: AuditedNodes,
  origin: string,
  remembered: SignedHeadJson | undefined,
): Promise<Comparison> {
  const findings: (Fork | InvalidResponse)[] = [];
  const signed: ShownHead[] = [];
  for (const shown of distinctHeads(nodes, origin)) {
    const { head } = shown;
    const reason = 'The head is not signed by its origin.';
    if (nobleHeadVerifier.verify(signedHeadOf(head))) signed.push(shown);
    else
      findings.push(...shown.nodes.map((node) => ({ kind: 'invalid' as const, node, origin, reason, document: head })));
  }
  const [largest, ...others] = signed.sort((a, b) => b.head.size - a.head.size);
  if (largest === undefined) return { largest, findings };
  const isShown = signed.some(({ head }) => head.size === remembered?.size && head.root === remembered.root);
  if (remembered !== undefined && remembered.size <= largest.head.size && !isShown) {
    others.push({ head: remembered, nodes: [] });
  }
  for (const other of others) {
    const result = await comparePair(nodes, other, largest);
    if (result === 'consistent') continue;
    if (result !== 'no response') findings.push(result);
    // That node counts as unreachable from here on, so the recursion ends.
    else if (findings.length === 0) return compareHeads(nodes, origin, remembered);
    else break;
  }
  return { largest, findings };
}

function distinctHeads(nodes: AuditedNodes, origin: string): Iterable<ShownHead> {
  const distinct = new Map<string, ShownHead>();
  for (const node of nodes.responding) {
    const head = nodes.head(node, origin);
    const key = JSON.stringify(head);
    if (head !== undefined) distinct.set(key, { head, nodes: [...(distinct.get(key)?.nodes ?? []), node] });
  }
  return distinct.values();
}

/** Asks the first node that showed the newer head for the proof. */
async function comparePair(
  nodes: AuditedNodes,
  { head: older, nodes: olderAt }: ShownHead,
  { head: newer, nodes: newerAt }: ShownHead,
): Promise<'consistent' | 'no response' | Fork | InvalidResponse> {
  const { origin } = newer;
  const [node = ''] = newerAt;
  const prefix =
    older.size === newer.size
      ? { root: newer.root, path: [] }
      : await nodes.proof(node, origin, older.size, newer.size);
  if (prefix === undefined) return 'no response';
  const proof = { older, newer, ...prefix };
  const growth = verifyConsistencyProof(proof);
  if (growth.valid) return 'consistent';
  if (!verifyForkProof(proof).valid) return { kind: 'invalid', node, origin, reason: growth.reason, document: proof };
  return { kind: olderAt.length === 0 ? 'rewritten' : 'forked', origin, proof, olderAt, newerAt };
}
