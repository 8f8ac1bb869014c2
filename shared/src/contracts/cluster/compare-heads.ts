import { GrapevineError } from '../../errors/grapevine-error.ts';
import type { Comparison, OriginComparison } from '../node-api.ts';

/**
 * The part of a head that is compared; `root` in lower-case hex. The caller verifies the signatures, or reports that it
 * did not.
 */
export interface ComparedHead {
  readonly origin: string;
  readonly size: number;
  readonly root: string;
}

export interface ComparedNode {
  readonly node: string;
  readonly heads: readonly ComparedHead[];
}

/** Returns the root, in hex, of one side's log of `origin` at `size`; `undefined` if that side does not have it. */
export type RootAt = (side: 'a' | 'b', origin: string, size: number) => Promise<string | undefined>;

/**
 * Limit for simultaneous requests for roots. Each request may be a network call, so a higher limit could delay a node's
 * other callers.
 */
const maxConcurrentRequests = 8;

/**
 * Compares the logs of two nodes at the smaller of their sizes. If the roots are equal at that size, the logs are
 * `equal` or, if their sizes differ, `a` is `behind` or `ahead`. Different roots mean `forked`. Logs may grow during
 * the comparison: a log's root at a given size never changes, so lag is never mistaken for corruption. Throws
 * `UPSTREAM_FAILED` if a node does not return the root of a log at a size that its own head covers.
 */
export async function compareHeads(a: ComparedNode, b: ComparedNode, rootAt: RootAt): Promise<Comparison> {
  const headsA = byOrigin(a.heads);
  const headsB = byOrigin(b.heads);
  const origins = [...new Set([...headsA.keys(), ...headsB.keys()])].sort();
  const compared: OriginComparison[] = [];
  for (let from = 0; from < origins.length; from += maxConcurrentRequests) {
    const slice = origins.slice(from, from + maxConcurrentRequests);
    const states = slice.map((origin) => compareOrigin(origin, headsA.get(origin), headsB.get(origin), requireRoot));
    compared.push(...(await Promise.all(states)));
  }
  return { a: a.node, b: b.node, ...summarise(compared), origins: compared };

  async function requireRoot(side: 'a' | 'b', origin: string, size: number): Promise<string> {
    const root = await rootAt(side, origin, size);
    if (root !== undefined) return root;
    const { node } = side === 'a' ? a : b;
    throw new GrapevineError(
      'UPSTREAM_FAILED',
      `Node ${node} returned a head for origin ${origin} with more than ${size} entries, but no root at ${size}.`,
    );
  }
}

async function compareOrigin(
  origin: string,
  a: ComparedHead | undefined,
  b: ComparedHead | undefined,
  rootAt: (side: 'a' | 'b', origin: string, size: number) => Promise<string>,
): Promise<OriginComparison> {
  const sizeA = a?.size ?? 0;
  const sizeB = b?.size ?? 0;
  const smaller = Math.min(sizeA, sizeB);
  const sizes = { origin, sizeA, sizeB };
  // Skip empty logs, which are a prefix of every log.
  if (a !== undefined && b !== undefined && smaller > 0) {
    const rootA = sizeA === smaller ? a.root : await rootAt('a', origin, smaller);
    const rootB = sizeB === smaller ? b.root : await rootAt('b', origin, smaller);
    if (rootA !== rootB) return { ...sizes, state: 'forked', by: 0 };
  }
  if (sizeA === sizeB) return { ...sizes, state: 'equal', by: 0 };
  return { ...sizes, state: sizeA < sizeB ? 'behind' : 'ahead', by: Math.abs(sizeA - sizeB) };
}

/**
 * Combines the states of all origins into the worst state. A node that is behind in one log and ahead in another is
 * `diverged`, which is lag and not corruption.
 */
function summarise(origins: readonly OriginComparison[]): Pick<Comparison, 'verdict' | 'behindBy' | 'aheadBy'> {
  const total = (state: OriginComparison['state']): number =>
    origins.reduce((sum, origin) => (origin.state === state ? sum + origin.by : sum), 0);
  const behindBy = total('behind');
  const aheadBy = total('ahead');
  const forked = origins.some((origin) => origin.state === 'forked');
  return { verdict: verdictOf(forked, behindBy, aheadBy), behindBy, aheadBy };
}

function verdictOf(forked: boolean, behindBy: number, aheadBy: number): Comparison['verdict'] {
  if (forked) return 'forked';
  if (behindBy > 0 && aheadBy > 0) return 'diverged';
  if (behindBy > 0) return 'behind';
  return aheadBy > 0 ? 'ahead' : 'equal';
}

function byOrigin(heads: readonly ComparedHead[]): ReadonlyMap<string, ComparedHead> {
  return new Map(heads.map((head) => [head.origin, head]));
}
