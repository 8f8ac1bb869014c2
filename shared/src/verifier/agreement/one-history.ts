/** Proves that the heads of a round, and the longest heads of the previous round, belong to one history. */
import { prefixProofSchema } from '../../contracts/cluster/audit.ts';
import { safeParse } from '../../contracts/input/safe-parse.ts';
import { judgePrefix } from '../judge-prefix.ts';
import type { AgreementSource } from './agreement-source.ts';
import type { Disproven } from './finding.ts';
import type { Heads } from './signed-round.ts';

/** A head, and a node that has signed for it. */
interface HeldHead {
  readonly node: string;
  readonly origin: string;
  readonly size: number;
  readonly root: string;
}

/** The longest head of each log, by origin. */
export type Tips = ReadonlyMap<string, HeldHead>;

interface Step {
  readonly older: HeldHead;
  readonly newer: HeldHead;
}

/**
 * The most consistency proofs in one round: enough for 11 nodes that all take writes and all have different heads. Each
 * proof costs a node two requests.
 */
const maxProofs = 128;

export function tipsOf(heads: ReadonlyMap<string, Heads>): Tips {
  const tips = new Map<string, HeldHead>();
  for (const head of held(heads)) {
    if (head.size > (tips.get(head.origin)?.size ?? 0)) tips.set(head.origin, head);
  }
  return tips;
}

/**
 * Returns undefined if the longest head of each log begins with all other heads of that log, including the head in
 * `previous`. A log that is closed or idle has only one head, and needs no request. Never rejects.
 */
export async function flawOfHistory(
  source: AgreementSource,
  heads: ReadonlyMap<string, Heads>,
  previous: Tips,
): Promise<Disproven | { readonly kind: 'unproven'; readonly reason: string } | undefined> {
  const tips = tipsOf(heads);
  const steps = new Map<string, Step>();
  for (const older of [...held(heads), ...previous.values()]) {
    const { node, origin, size, root } = older;
    const newer = tips.get(origin);
    if (size === 0 || (newer?.size === size && newer.root === root)) continue;
    if (newer === undefined || newer.size < size) {
      return { kind: 'forked', reason: `${node} has signed for entries of the log ${origin} that no node has now.` };
    }
    if (newer.size === size) return fork({ older, newer });
    steps.set(`${origin} ${size} ${root}`, { older, newer });
  }
  if (steps.size > maxProofs) return { kind: 'unproven', reason: 'Too many heads differ. Run grapevine audit.' };
  return steps.size === 0 ? undefined : flawOfSteps(source, [...steps.values()]);
}

async function flawOfSteps(source: AgreementSource, steps: readonly Step[]): ReturnType<typeof flawOfHistory> {
  const requests = steps.map(({ older, newer: { node, origin, size } }) => ({
    node,
    origin,
    from: older.size,
    to: size,
  }));
  let response: unknown;
  try {
    response = await source.proofs(requests);
  } catch (error) {
    return { kind: 'unproven', reason: `A consistency proof is missing: ${(error as Error).message}` };
  }
  const proofs = safeParse(prefixProofSchema.array(), response).data;
  for (const [i, step] of steps.entries()) {
    const { older, newer } = step;
    const proof = proofs?.[i];
    const verdict = proof === undefined ? 'invalid' : judgePrefix(older, newer, proof);
    if (verdict === 'invalid') {
      return { kind: 'invalid', reason: `A consistency proof of ${newer.node} does not lead to its signed head.` };
    }
    if (verdict === 'forked') return fork(step);
  }
  return undefined;
}

function fork({ older, newer }: Step): Disproven {
  const signers = older.node === newer.node ? `${older.node} has` : `${older.node} and ${newer.node} have`;
  return { kind: 'forked', reason: `${signers} signed different histories of the log ${older.origin}.` };
}

function held(heads: ReadonlyMap<string, Heads>): HeldHead[] {
  return [...heads].flatMap(([node, ofNode]) => ofNode.map((head) => ({ node, ...head })));
}
