/** Proves that the heads of one log belong to one history. */
import type { PrefixProof } from '../../contracts/cluster/audit.ts';
import type { SignedHeadJson } from '../../contracts/node-api.ts';
import { nobleHeadVerifier } from '../../log/head.ts';
import { signedHeadOf } from '../signed-head.ts';
import { verifyConsistencyProof, verifyForkProof } from '../verify-consistency.ts';
import type { AuditedNodes } from './audited-nodes.ts';
import type { Fork, InvalidResponse, Pruned } from './report.ts';

type Conflict = Fork | InvalidResponse | Pruned;

/** A signed head, and the nodes that showed that head: no nodes if the head is only remembered. */
export interface ShownHead {
  readonly head: SignedHeadJson;
  readonly nodes: readonly string[];
}

export interface Comparison {
  /**
   * The largest head of any node. Unless there are findings, its log begins with the logs of all heads up to its size.
   */
  readonly largest: ShownHead | undefined;
  readonly findings: readonly Conflict[];
}

/** Compares the heads of the responding nodes, and the remembered head. Equal heads need no request. */
export async function compareHeads(
  nodes: AuditedNodes,
  origin: string,
  remembered: SignedHeadJson | undefined,
): Promise<Comparison> {
  const findings: Conflict[] = [];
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
    // A node did not respond, so start again without it. It is not asked again, so the recursion ends.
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

/**
 * Asks the first node that showed the newer head for the proof. Nodes prune at their own times, so other nodes may
 * still have the proof.
 */
async function comparePair(
  nodes: AuditedNodes,
  older: ShownHead,
  newer: ShownHead,
): Promise<'consistent' | 'no response' | Conflict> {
  const { origin, size, root } = newer.head;
  const [first = ''] = newer.nodes;
  if (older.head.size === size) return judge(first, older, newer, { root, path: [] });
  for (const node of new Set([first, ...nodes.responding])) {
    const prefix = await nodes.proof(node, origin, older.head.size, size);
    if (typeof prefix === 'object') return judge(node, older, newer, prefix);
    if (prefix === undefined && node === first) return 'no response';
  }
  return { kind: 'pruned', origin, size: older.head.size };
}

function judge(
  node: string,
  { head: older, nodes: olderAt }: ShownHead,
  { head: newer, nodes: newerAt }: ShownHead,
  prefix: PrefixProof,
): 'consistent' | Conflict {
  const { origin } = newer;
  const proof = { older, newer, ...prefix };
  const claimsGrowth = prefix.root === older.root;
  const result = claimsGrowth ? verifyConsistencyProof(proof) : verifyForkProof(proof);
  if (!result.valid) return { kind: 'invalid', node, origin, reason: result.reason, document: proof };
  if (claimsGrowth) return 'consistent';
  return { kind: olderAt.length === 0 ? 'rewritten' : 'forked', origin, proof, olderAt, newerAt };
}
