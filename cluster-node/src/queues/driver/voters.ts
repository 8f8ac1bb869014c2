import type { Ineligibility } from '@grapevine/shared/contracts/cluster/ineligibility.ts';
import type { Vector } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { MemberDigest } from '../../network/wire/messages.ts';
import { majorityOf } from '../../replication/core/members/majority.ts';
import type { GroupTopics } from '../core/groups/groups.ts';
import type { VoteRequest, VoteResponse } from '../core/ownership/voter.ts';
import { type Doubts, VoterDoubts } from './voter-doubts.ts';

/** A request for a vote as it is sent to another voter. `leaving` names the asking node if it is about to stop. */
export interface VoteQuestion extends VoteRequest {
  readonly leaving?: { readonly name: string; readonly boot: number } | undefined;
  /** Whether the vote should have `groups`. */
  readonly wantsGroups?: true | undefined;
}

/** Whether a voter should own slots: see `Ineligibility`. */
export type Rank = 'fit' | 'last-resort' | 'unfit';

export function rankOf(ineligibility: Ineligibility | undefined): Rank {
  if (ineligibility === undefined) return 'fit';
  return ineligibility.isLastResort ? 'last-resort' : 'unfit';
}

/** What a voter passes on about another voter, for the nodes that cannot call that other voter. */
interface ReachedVoter {
  readonly name: string;
  readonly rank: Rank;
}

export interface Vote extends VoteResponse {
  readonly doubts: Doubts;
  /** Set if the voter takes part, but is not eligible. */
  readonly rank?: Exclude<Rank, 'fit'> | undefined;
  /** The other voters that respond to this voter. */
  readonly reached?: ReachedVoter[] | undefined;
  /** See `Progress`. */
  readonly waitMs?: number | undefined;
  /** The `addedSettings` of groups that the voter's release supports. */
  readonly knownSettings?: readonly string[];
  readonly groups?: GroupTopics[] | undefined;
}

/** Returns the vote of a member; undefined if its work queues are off. Rejects if it does not respond in time. */
export type AskVoter = (voter: MemberDigest, request: VoteQuestion, timeoutMs: number) => Promise<Vote | undefined>;

/** What the other voters have on disk. */
export interface Survey {
  /** For each voter that has responded and does not abstain, the entries that this node needs to know its groups. */
  readonly vectors: readonly Vector[];
  /** How many of these voters make a majority, together with this node if it votes. */
  readonly needed: number;
  /** The groups of all voters that have responded, if the survey has asked for them. */
  readonly groups?: readonly GroupTopics[];
}

export interface VotersParts {
  /** The name of this node. */
  readonly name: string;
  /** The names of all voters. */
  readonly voters: readonly string[];
  members(): readonly MemberDigest[];
  /** Whether this node abstains. */
  isRecovering(): boolean;
  canWrite(): boolean;
  rank(): Rank;
  /** Whether any group has ever had or needed an owner. Otherwise voters need not watch each other. */
  isUsed(): boolean;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly ask: AskVoter;
  readonly onResponse: (voter: string, response: VoteResponse) => void;
}

/** How long a response to a request can be useful. */
const timeoutMs = 2_000;
/** Time between two questions to a voter that has not voted since its start, as when its work queues are off. */
const probeMs = 10_000;
/** Time between two questions to a voter that abstains or is in doubt, which usually ends within a second. */
const doubtProbeMs = 200;
/** Time between two questions among the voters of a healthy cluster, if they have no claims to ask about. */
const watchMs = 1_000;

/** Calls the other voters, and knows which of them can own groups. Only voters can own groups, so owners are few. */
export class Voters {
  readonly #parts: VotersParts;
  /** The boot epoch of each voter that has voted. After a restart, it may have other settings. */
  readonly #capable = new Map<string, number>();
  /** The boot epoch of each voter whose work queues are off. */
  readonly #incapable = new Map<string, number>();
  /** Voters whose last response said that they abstain. */
  readonly #recovering = new Set<string>();
  /** Voters whose last response said that they are not eligible. */
  readonly #ranks = new Map<string, Rank>();
  /** The last response of each voter, unless a request has failed since. */
  readonly #lastVotes = new Map<string, Vote>();
  readonly #doubts: VoterDoubts;
  /** When the process of a voter was last asked. */
  readonly #asked = new Map<string, { readonly bootEpoch: number; readonly atMs: number }>();
  /** The number of requests to each voter that have not ended. */
  readonly #open = new Map<string, number>();
  /** Voters to which at least one request has ended, with or without a response. */
  readonly #tried = new Set<string>();
  /** The boot epoch of each voter that is about to stop. */
  readonly #leaving = new Map<string, number>();

  constructor(parts: VotersParts) {
    this.#parts = parts;
    this.#doubts = new VoterDoubts(parts.name, parts.voters);
  }

  /** The other voters that are members. */
  others(): readonly MemberDigest[] {
    const { name, voters } = this.#parts;
    return this.#parts.members().filter((member) => member.name !== name && voters.includes(member.name));
  }

  ask(names: readonly string[], request: VoteRequest): void {
    for (const voter of this.others()) if (names.includes(voter.name)) this.#ask(voter, request);
  }

  /**
   * Returns the voters that run and can take part, this node included if it is such a voter. Also sends the questions
   * that are due, so that later calls know more.
   */
  available(): readonly string[] {
    const { name, voters } = this.#parts;
    const running = this.others().filter(
      (voter) => voter.state === 'alive' && this.#leaving.get(voter.name) !== voter.bootEpoch,
    );
    const isVoter = voters.includes(name);
    for (const voter of running) {
      if (!this.#isCapable(voter)) this.#probe(voter, probeMs);
      else if (this.#isInDoubt(voter.name)) this.#probe(voter, doubtProbeMs);
      else if (isVoter && this.#parts.isUsed()) this.#probe(voter, watchMs);
    }
    const capable = running
      .filter((voter) => this.#isCapable(voter) || this.#toldRank(voter.name) !== undefined)
      .map((voter) => voter.name);
    return this.#doubts.undoubted([...(isVoter ? [name] : []), ...capable].sort(), this.#ownDoubts());
  }

  /** Returns the `available` voters that should own slots: the eligible voters, or else the voters of last resort. */
  owners(available: readonly string[]): readonly string[] {
    const byRank = Map.groupBy(available, (voter) => this.#rankOf(voter));
    return byRank.get('fit') ?? byRank.get('last-resort') ?? [];
  }

  /** Returns how long each of the other eligible, `available` voters has recently waited for a majority. */
  waitsOfOthers(available: readonly string[]): number[] {
    return available
      .filter((voter) => !this.#ranks.has(voter))
      .flatMap((voter) => this.#lastVotes.get(voter)?.waitMs ?? []);
  }

  /** Asks all running voters now what they have. */
  async survey(question: Pick<VoteQuestion, 'wantsGroups'> = {}): Promise<Survey> {
    const { name, voters } = this.#parts;
    const votes = [...(await this.#askRunning(question)).values()];
    const vectors = votes.filter((vote) => vote?.isRecovering !== true).map(entriesWithGroups);
    const ownVotes = voters.includes(name) && !this.#abstains(name) ? 1 : 0;
    const groups = votes.flatMap((vote) => vote?.groups ?? []);
    return { vectors, needed: majorityOf(voters.length) - ownVotes, ...(question.wantsGroups && { groups }) };
  }

  /** Asks all running voters now. Returns the names of the voters that do not know this setting of a group. */
  async lacking(setting: string): Promise<string[]> {
    return [...(await this.#askRunning())].flatMap(([name, vote]) =>
      vote?.knownSettings?.includes(setting) === true ? [] : [name],
    );
  }

  /**
   * Whether each running voter has responded or failed to. Until then, voters are missing from `available` only because
   * this node has just started.
   */
  get hasTriedAll(): boolean {
    return this.others().every(({ name, state }) => state !== 'alive' || this.#tried.has(name));
  }

  /** What this node says in each vote about itself and the other voters. */
  assessment(): Pick<Vote, 'doubts' | 'rank' | 'reached'> {
    const { name } = this.#parts;
    const doubts = this.#ownDoubts();
    const rank = this.#parts.rank();
    const reached = this.#reached();
    const ofOthers = { doubts, ...(reached.length > 0 && { reached }) };
    return rank === 'fit' || doubts.includes(name) ? ofOthers : { ...ofOthers, rank };
  }

  /** A voter that is about to stop should own nothing any more. */
  noteLeaving(name: string, bootEpoch: number): void {
    if (this.#parts.voters.includes(name)) this.#leaving.set(name, bootEpoch);
  }

  /** Says why too few voters are available, for operators. */
  explainMissing(available: readonly string[]): string {
    const { voters } = this.#parts;
    const missing = voters.filter((voter) => !available.includes(voter));
    const needed = `Of the voters ${voters.join(', ')}, ${majorityOf(voters.length)} have to run`;
    const abstaining = available
      .filter((voter) => this.#abstains(voter))
      .map((voter) => `; ${voter} may have lost data and abstains until it has that of the others`);
    return `${needed}${[...missing.map((voter) => `; ${this.#explain(voter)}`), ...abstaining].join('')}.`;
  }

  /** Whether enough of the available voters vote. */
  isMajority(available: readonly string[]): boolean {
    return available.filter((voter) => !this.#abstains(voter)).length >= majorityOf(this.#parts.voters.length);
  }

  #running(): readonly MemberDigest[] {
    return this.others().filter(({ state }) => state === 'alive' || state === 'suspect');
  }

  /** Returns the votes of the running voters that respond, by name. */
  async #askRunning(question: Partial<VoteQuestion> = {}): Promise<Map<string, Vote | undefined>> {
    const request = { ...question, requestId: 0, claims: [] };
    const responses = await Promise.allSettled(
      this.#running().map(async (voter) => [voter.name, await this.#parts.ask(voter, request, timeoutMs)] as const),
    );
    return new Map(responses.flatMap((response) => (response.status === 'fulfilled' ? [response.value] : [])));
  }

  #isCapable({ name, bootEpoch }: MemberDigest): boolean {
    return this.#capable.get(name) === bootEpoch;
  }

  #rankOf(voter: string): Rank {
    if (voter === this.#parts.name) return this.#parts.rank();
    return this.#toldRank(voter) ?? this.#ranks.get(voter) ?? 'fit';
  }

  /**
   * The rank of a voter that this node cannot call, as another voter has last heard it. If this node went by its own
   * outdated knowledge, it would take slots from that voter again and again, or leave them without an owner.
   */
  #toldRank(voter: string): Rank | undefined {
    if (!this.#doubts.isFailing(voter)) return undefined;
    const reached = this.#running().flatMap(({ name }) => this.#lastVotes.get(name)?.reached ?? []);
    return reached.find(({ name }) => name === voter)?.rank;
  }

  #reached(): ReachedVoter[] {
    return this.#running()
      .filter((voter) => this.#isCapable(voter) && this.#lastVotes.has(voter.name))
      .map(({ name }) => ({
        name,
        rank: this.#doubts.doubtsItself(name) ? 'unfit' : (this.#ranks.get(name) ?? 'fit'),
      }));
  }

  #ownDoubts(): Doubts {
    const { name, voters, canWrite, clock } = this.#parts;
    // Votes use HTTP, and may continue while a firewall keeps out the messages of the other nodes.
    const dead = this.others().filter(({ state }) => state === 'dead');
    const hearsMajority = voters.length - dead.length >= majorityOf(voters.length);
    // A node that is no voter by its own list doubts itself, because other nodes can still list it while the list of
    // voters is being changed.
    return this.#doubts.ownDoubts(voters.includes(name) && canWrite() && hearsMajority, clock.monotonicMs());
  }

  #isInDoubt(voter: string): boolean {
    return this.#abstains(voter) || this.#ranks.has(voter) || this.#doubts.isInDoubt(voter);
  }

  #explain(voter: string): string {
    const isOff = this.others().some(
      ({ name, bootEpoch }) => name === voter && this.#incapable.get(name) === bootEpoch,
    );
    if (isOff) return `${voter} has no voters in its configuration`;
    if (voter !== this.#parts.name) {
      return this.#doubts.doubtsItself(voter)
        ? `${voter} cannot write to its disk or reach the others, or is not in its own list of voters`
        : `${voter} cannot be reached`;
    }
    return this.#parts.canWrite() ? `${voter} is cut off from the others` : `${voter} cannot write to its disk`;
  }

  #abstains(voter: string): boolean {
    return voter === this.#parts.name ? this.#parts.isRecovering() : this.#recovering.has(voter);
  }

  #probe(voter: MemberDigest, everyMs: number): void {
    const last = this.#asked.get(voter.name);
    if (last?.bootEpoch === voter.bootEpoch && this.#parts.clock.monotonicMs() < last.atMs + everyMs) return;
    this.#ask(voter, { requestId: 0, claims: [] });
  }

  #ask(voter: MemberDigest, request: VoteRequest): void {
    const { name, bootEpoch } = voter;
    const { clock } = this.#parts;
    const open = this.#open.get(name) ?? 0;
    // A request that times out closes its connection. An overloaded voter would get new connections faster than it
    // accepts them, and every other caller would wait behind these connections.
    if (open > 0 && this.#doubts.isFailing(name)) return;
    this.#open.set(name, open + 1);
    this.#asked.set(name, { bootEpoch, atMs: clock.monotonicMs() });
    const ended = (): void => {
      this.#tried.add(name);
      this.#open.set(name, (this.#open.get(name) ?? 1) - 1);
    };
    this.#parts.ask(voter, request, timeoutMs).then(
      (response) => {
        ended();
        if (response === undefined) this.#incapable.set(name, bootEpoch);
        else this.#responded(voter, response);
      },
      () => {
        ended();
        this.#asked.delete(name);
        this.#lastVotes.delete(name);
        this.#doubts.failed(name, clock.monotonicMs());
      },
    );
  }

  #responded({ name, bootEpoch }: MemberDigest, vote: Vote): void {
    const { doubts, rank } = vote;
    this.#capable.set(name, bootEpoch);
    this.#lastVotes.set(name, vote);
    this.#doubts.responded(name, doubts);
    if (rank === undefined) this.#ranks.delete(name);
    else this.#ranks.set(name, rank);
    if (vote.isRecovering) this.#recovering.add(name);
    else this.#recovering.delete(name);
    this.#parts.onResponse(name, vote);
  }
}

/** No entries are needed from a voter that has reported its groups, or whose work queues are off. */
function entriesWithGroups(vote: Vote | undefined): Vector {
  return vote === undefined || vote.groups !== undefined ? new Map() : vote.vector;
}
