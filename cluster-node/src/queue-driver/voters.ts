import { majorityOf, type VoteRequest, type VoteResponse } from '../queues/voter.ts';
import type { MemberDigest } from '../wire/messages.ts';

/** `leaving`: the node that asks, if it is about to stop. */
export interface VoteQuestion extends VoteRequest {
  readonly leaving?: { readonly name: string; readonly boot: number } | undefined;
}

/** Returns the vote of a member; undefined if it belongs to a release without work queues. Rejects if it does not respond in time. */
export type AskVoter = (
  voter: MemberDigest,
  request: VoteQuestion,
  timeoutMs: number,
) => Promise<VoteResponse | undefined>;

export interface VotersParts {
  /** The name of this node. */
  readonly name: string;
  /** The names of all voters. */
  readonly voters: readonly string[];
  members(): readonly MemberDigest[];
  /** Whether this node abstains. */
  isRecovering(): boolean;
  readonly ask: AskVoter;
  readonly onResponse: (voter: string, response: VoteResponse) => void;
}

/** How long a response to a request can be useful. */
const timeoutMs = 2_000;
/** Time between two questions to a voter that has not voted since its start, for example because its release has no work queues. */
const probeMs = 10_000;
/** The same for a voter that abstains, which usually takes less than a second. */
const recoveryProbeMs = 200;

/** Calls the other voters, and knows which of them can own groups. Owners are always voters, so their number is limited. */
export class Voters {
  readonly #parts: VotersParts;
  /** For each voter that has voted, the start of its process: the next one may run another release. */
  readonly #capable = new Map<string, number>();
  /** The same for voters whose release has no work queues. */
  readonly #incapable = new Map<string, number>();
  /** Voters whose last response said that they abstain. */
  readonly #recovering = new Set<string>();
  /** When the process of a voter was last asked whether it votes. */
  readonly #probed = new Map<string, { readonly bootEpoch: number; readonly atMs: number }>();
  /** Voters that are about to stop, with the start of their processes. */
  readonly #leaving = new Map<string, number>();

  constructor(parts: VotersParts) {
    this.#parts = parts;
  }

  /** The other voters that are members. */
  others(): readonly MemberDigest[] {
    const { name, voters } = this.#parts;
    return this.#parts.members().filter((member) => member.name !== name && voters.includes(member.name));
  }

  ask(names: readonly string[], request: VoteRequest): void {
    for (const voter of this.others()) if (names.includes(voter.name)) this.#ask(voter, request);
  }

  /** The voters that run and can own groups, this node included if it is one. Asks those of which that is not known. */
  available(nowMs: number): readonly string[] {
    const { name, voters } = this.#parts;
    const isCapable = (voter: MemberDigest): boolean => this.#capable.get(voter.name) === voter.bootEpoch;
    const running = this.others().filter(
      (voter) => voter.state === 'alive' && this.#leaving.get(voter.name) !== voter.bootEpoch,
    );
    for (const voter of running) {
      if (!isCapable(voter)) this.#probe(voter, nowMs, probeMs);
      else if (this.#abstains(voter.name)) this.#probe(voter, nowMs, recoveryProbeMs);
    }
    const capable = running.filter(isCapable).map((voter) => voter.name);
    return [...(voters.includes(name) ? [name] : []), ...capable].sort();
  }

  /** A voter that is about to stop should own nothing any more. */
  noteLeaving(name: string, bootEpoch: number): void {
    if (this.#parts.voters.includes(name)) this.#leaving.set(name, bootEpoch);
  }

  /** Says why too few voters are available, for operators. */
  explainMissing(available: readonly string[]): string {
    const { voters } = this.#parts;
    const missing = voters.filter((voter) => !available.includes(voter));
    const isOld = (voter: string): boolean =>
      this.others().some(({ name, bootEpoch }) => name === voter && this.#incapable.get(name) === bootEpoch);
    const old = missing.filter(isOld);
    const needed = `Of the voters ${voters.join(', ')}, ${majorityOf(voters.length)} have to run`;
    if (old.length > 0) return `${needed} a release with work queues; ${old.join(', ')} run an earlier one.`;
    const unreachable = missing.length === 0 ? '' : `; ${missing.join(', ')} cannot be reached`;
    const abstaining = available
      .filter((voter) => this.#abstains(voter))
      .map((voter) => `; ${voter} may have lost data and abstains until it has that of the others`);
    return `${needed}${unreachable}${abstaining.join('')}.`;
  }

  /** Whether enough of the available voters vote. */
  isMajority(available: readonly string[]): boolean {
    return available.filter((voter) => !this.#abstains(voter)).length >= majorityOf(this.#parts.voters.length);
  }

  #abstains(voter: string): boolean {
    return voter === this.#parts.name ? this.#parts.isRecovering() : this.#recovering.has(voter);
  }

  #probe(voter: MemberDigest, nowMs: number, everyMs: number): void {
    const { name, bootEpoch } = voter;
    const last = this.#probed.get(name);
    if (last?.bootEpoch === bootEpoch && nowMs < last.atMs + everyMs) return;
    this.#probed.set(name, { bootEpoch, atMs: nowMs });
    this.#ask(voter, { requestId: 0, claims: [] });
  }

  #ask(voter: MemberDigest, request: VoteRequest): void {
    this.#parts.ask(voter, request, timeoutMs).then(
      (response) => {
        if (response === undefined) {
          this.#incapable.set(voter.name, voter.bootEpoch);
          return;
        }
        this.#capable.set(voter.name, voter.bootEpoch);
        if (response.isRecovering) this.#recovering.add(voter.name);
        else this.#recovering.delete(voter.name);
        this.#parts.onResponse(voter.name, response);
      },
      // No response is no vote. The failure detector reports members that do not respond.
      () => {
        this.#probed.delete(voter.name);
      },
    );
  }
}
