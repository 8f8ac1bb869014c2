import type { Holdings } from '@grapevine/shared/contracts/cluster/pruning-api.ts';
import { contains } from '../../store/quarantine.ts';
import type { MemberBranch, MemberCopy, Vote } from './vote.ts';

/** What one member has said about a part of a log. */
export interface PollResponse extends Omit<Vote, 'copy' | 'branch' | 'isFinal'> {
  /** Whether a Merkle root proves that the member's holdings are of this node's branch of the log. */
  readonly isOfOwnBranch: boolean;
  /** Undefined if the member has not responded. */
  readonly holdings: Holdings | undefined;
}

/** What all other members have of a log, from one entry on. */
export class Poll {
  /**
   * The votes apply to the entries before this sequence number. Infinite if no member that has responded has received
   * the first polled entry.
   */
  readonly endSeq: number;
  /**
   * Where the pruned range that contains the first polled entry begins. If the members differ, this is the latest
   * beginning. It is the polled entry itself if a member has not pruned that entry, and undefined if no member's log is
   * that long.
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
    return this.#responses.map(({ holdings, held, isOfOwnBranch, ...member }) => ({
      ...member,
      copy: held.has(seq) ? 'kept' : absenceOf(seq, holdings, member.hasSameRules),
      branch: isOfOwnBranch ? sameBranchWith(holdings?.fork) : 'unproven',
      isFinal: holdings?.final.some((range) => contains(range, seq)) ?? false,
    }));
  }
}

function absenceOf(seq: number, holdings: Holdings | undefined, hasSameRules: boolean): MemberCopy {
  if (holdings === undefined) return 'no-response';
  const { endSeq, unchecked: unconfirmed, doubted: unverified } = holdings;
  if (seq >= endSeq) return 'not-received';
  if (!hasSameRules) return 'unverified-hash-only';
  if (unconfirmed === undefined || !contains(unconfirmed, seq)) return 'confirmed-hash-only';
  return unverified !== null && contains(unverified, seq) ? 'unverified-hash-only' : 'unconfirmed-hash-only';
}

function sameBranchWith(fork: Holdings['fork']): MemberBranch {
  if (fork === undefined) return 'same';
  return fork === 'this-log' ? 'same-with-fork-here' : 'same-with-fork-elsewhere';
}
