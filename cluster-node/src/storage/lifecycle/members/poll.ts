import type { Holdings } from '@grapevine/shared/contracts/cluster/pruning-api.ts';
import { contains } from '../../store/quarantine.ts';
import type { Vote } from './verdicts.ts';

/** What one member has said about a part of a log. */
export interface PollResponse extends Omit<Vote, 'copy' | 'isFinal' | 'isUndoubted' | 'fork'> {
  /** Undefined if it has not responded. */
  readonly holdings: Holdings | undefined;
}

/** What all other members have of a log, from one entry on. */
export class Poll {
  /** The votes hold for the entries before this one. Infinite if no member that has responded has the first entry. */
  readonly endSeq: number;
  /**
   * Where the gap with the first entry begins, at the member where that is latest. It is the first entry itself if a
   * member has not pruned that, and undefined if no member's log is that long.
   */
  readonly prunedFrom: number | undefined;
  readonly #responses: readonly (PollResponse & { readonly held: ReadonlySet<number> })[];

  constructor(from: number, responses: readonly PollResponse[]) {
    const longer = responses.flatMap(({ holdings }) =>
      holdings !== undefined && holdings.endSeq > from ? holdings : [],
    );
    this.endSeq = Math.min(...longer.map(({ endSeq }) => endSeq));
    this.prunedFrom = longer.length === 0 ? undefined : Math.max(...longer.map(({ prunedFrom }) => prunedFrom));
    this.#responses = responses.map((response) => ({ ...response, held: new Set(response.holdings?.held) }));
  }

  /** The entries that any member keeps, ascending. */
  keptAnywhere(): number[] {
    const kept = new Set(this.#responses.flatMap(({ held }) => [...held]));
    return [...kept].filter((seq) => seq < this.endSeq).sort((a, b) => a - b);
  }

  votesOn(seq: number): Vote[] {
    return this.#responses.map(({ holdings, held, ...member }) => ({
      ...member,
      copy: held.has(seq) ? 'kept' : absenceOf(seq, holdings, member.hasSameRules),
      isFinal: holdings?.final.some((stretch) => contains(stretch, seq)) ?? true,
      isUndoubted: holdings !== undefined && (holdings.doubted === null || !contains(holdings.doubted, seq)),
      fork: member.isOfOwnBranch ? (holdings?.fork ?? 'none') : 'this-log',
    }));
  }
}

function absenceOf(seq: number, holdings: Holdings | undefined, hasSameRules: boolean): Vote['copy'] {
  if (holdings === undefined) return 'unknown';
  const { endSeq, unchecked } = holdings;
  if (seq >= endSeq) return 'not-received';
  const isUnchecked = unchecked !== undefined && contains(unchecked, seq);
  return hasSameRules && !isUnchecked ? 'erased' : 'hole';
}
