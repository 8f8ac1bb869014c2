import type { MemberDifferences } from '@grapevine/shared/contracts/cluster/agreement.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import { backoffMs } from '@grapevine/shared/resilience/backoff.ts';
import type { Replica } from '../../../replication/core/replica.ts';
import type { AgreedClock } from './agreed-clock.ts';
import { CatchingUp } from './catching-up.ts';
import { FirstResponses } from './first-responses.ts';
import { MemberClocks } from './member-clocks.ts';
import { type PeerStatus, RollCall, type RollCallParts } from './roll-call.ts';
import { Roster } from './roster.ts';
import { otherVotersAmong } from './settings.ts';
import { SharedSettings, type SharedSettingsParts } from './shared-settings.ts';
import { isErasedEverywhere } from './verdicts.ts';

export interface MembersParts
  extends SharedSettingsParts,
    Pick<RollCallParts, 'peerNamed' | 'views' | 'hash' | 'onDamage'> {
  readonly forgetAfterMs: number;
  readonly replica: Pick<Replica, 'membership' | 'hasJoined' | 'lackingOf'>;
  /** The clock of this machine. */
  readonly clock: Clock;
}

/**
 * Time between two roll calls while no member starts or stops, in milliseconds. Each costs one request to every member,
 * and operators learn of a wrong clock this much later.
 */
const rollCallMs = 10_000;
/** While a member gossips but does not respond, as in its first moments, roll calls come sooner. */
const retryMs = { firstMs: 100, maxMs: rollCallMs };

/**
 * What this node knows about the other members before it destroys or decides anything: who they are, their time and
 * their settings. It has no timers: its user calls `watch` about once a second, and when members change.
 */
export class Members {
  readonly roster: Roster;
  readonly clocks: MemberClocks;
  readonly clock: AgreedClock;
  readonly settings: SharedSettings;
  /** This node's `PruningState.rules`. */
  readonly rulesDigest: string;
  readonly voters: readonly string[];
  readonly peerNamed: RollCallParts['peerNamed'];
  readonly #parts: MembersParts;
  readonly #first = new FirstResponses();
  /** Whether this node has joined, and has heard from the members that were reachable then or given up on them. */
  #hasAsked = false;
  readonly #catchingUp: CatchingUp;
  /** Roll calls in a row at which a reachable member has not responded. */
  #retries = 0;
  readonly #rollCall: RollCall;
  #nextRollCallMs = Number.NEGATIVE_INFINITY;
  /** The processes that were reachable at the last roll call. Rules change only with a restart. */
  #processes = '';
  /** From the last roll call. */
  #statuses: readonly PeerStatus[] = [];

  constructor(parts: MembersParts) {
    const { replica } = parts;
    this.#parts = parts;
    this.peerNamed = parts.peerNamed;
    this.voters = parts.settings.voters;
    this.settings = new SharedSettings(parts, () => this.isAlone);
    this.rulesDigest = this.settings.rulesDigest;
    this.#catchingUp = new CatchingUp(parts, this.#first);
    this.roster = new Roster({ ...parts, membership: replica.membership });
    const isAlone = (): boolean => replica.hasJoined && this.isAlone;
    this.clocks = new MemberClocks({ ...parts, self: replica.membership.self.name, voters: this.voters, isAlone });
    this.clock = this.clocks.agreed;
    this.#rollCall = this.newRollCall();
  }

  get isAlone(): boolean {
    return this.roster.names.length === 0;
  }

  /** Whether this node's clock has yet to be compared with those of the reachable members. */
  get isComparingClock(): boolean {
    this.#hasAsked ||= this.#parts.replica.hasJoined && !this.#awaitsResponse();
    return !this.#hasAsked || (this.clocks.own.hasJumped && this.#reachable().length > 0);
  }

  get clockWrongByMs(): number | undefined {
    return this.clocks.own.wrongByMs;
  }

  /** Whether this node knows nothing of the other members yet, but is about to. */
  get isAsking(): boolean {
    const hasTakenRoll = this.settings.hasFoundMajority || this.#statuses.length > 0;
    return !this.#first.hasAny && (this.#awaitsResponse() || (!hasTakenRoll && !this.isAlone));
  }

  get hasSharedRules(): boolean {
    return this.settings.hasSharedRules || this.isAlone;
  }

  get erasingPause(): string | undefined {
    return this.settings.pause;
  }

  /** Whether a member is back after this node has erased by its own clock, and `watch` has yet to doubt the holes. */
  get isAboutToDoubt(): boolean {
    return this.clocks.earlyExpiry.isAboutToDoubt(this.clock);
  }

  /** The members whose lists of voters conflict with this node's; see `otherVotersAmong`. */
  get otherVoters(): string[] {
    return this.settings.prevail ? [] : otherVotersAmong(this.voters, this.#statuses);
  }

  get ahead(): string[] {
    return this.#catchingUp.review(this.roster.names);
  }

  /** Time until the next roll call is due, in milliseconds. */
  get nextRollCallInMs(): number {
    return this.#nextRollCallMs - this.clock.monotonicMs();
  }

  /**
   * In a new roll call, a member's vote is current only once it has the entries that this node had when first asking.
   */
  newRollCall(): RollCall {
    const { roster, clock, settings } = this;
    return new RollCall({ ...this.#parts, self: this.#parts.replica.membership.self.name, roster, clock, settings });
  }

  /** Keeps the roster, the agreed clock and `differences` up to date. */
  async watch(): Promise<void> {
    const { replica } = this.#parts;
    const { clock } = this;
    const processes = String(replica.membership.reachable().map(({ name, bootEpoch }) => `${name} ${bootEpoch}`));
    const cannotWait = this.clocks.needsRollCall || !this.settings.hasFoundMajority;
    if (processes !== this.#processes) this.#retries = 0;
    if (processes !== this.#processes || cannotWait || this.nextRollCallInMs <= 0) {
      await this.#takeRoll();
      this.#processes = processes;
    }
    await this.settings.save(clock.wallMs());
    await this.roster.save();
    await this.clocks.earlyExpiry.review(clock, this.clocks.own);
  }

  /** Whether a member has responded to the last roll call of `watch`. */
  responds(name: string): boolean {
    return this.#statuses.some((status) => status.name === name && status.response !== 'unreachable');
  }

  differences(): MemberDifferences {
    const wrongClocks = this.clock.wrongClocks(this.#parts.replica.membership.self.name, this.clocks.own.isSuspect);
    const otherRules = this.#statuses.filter(({ response }) => response === 'other-rules').map(({ name }) => name);
    return { wrongClocks, otherRules };
  }

  /** Returns those of the entries `seqs`, in ascending order, that every other member has erased too. */
  async erasedEverywhere(origin: string, seqs: readonly number[]): Promise<Set<number>> {
    const erased = new Set<number>();
    // A member that is absent or has other rules cannot confirm anything. Polling anyway would cost requests for each
    // object of the archive, and requested erasures would wait behind those.
    if (this.#statuses.some(({ response }) => response !== 'same-rules')) return erased;
    // A node that has just started may not know yet that it has peers.
    if (this.clock.wallMs() === 0) return erased;
    for (let rest = seqs; rest[0] !== undefined; ) {
      const poll = await this.#rollCall.poll(origin, rest[0]);
      for (const seq of rest) if (seq < poll.endSeq && isErasedEverywhere(poll.votesOn(seq))) erased.add(seq);
      rest = rest.filter((seq) => seq >= poll.endSeq);
    }
    return erased;
  }

  async #takeRoll(): Promise<void> {
    const { clock } = this;
    const reachable = this.#reachable();
    const askedMs = clock.monotonicMs();
    const { hasJoined } = this.#parts.replica;
    const compareClocks = this.clocks.beginComparison();
    const statuses = await this.#rollCall.take();
    this.#statuses = statuses;
    this.#first.note(statuses, reachable, askedMs, clock.monotonicMs());
    compareClocks(statuses);
    this.settings.note(statuses, hasJoined);
    const isMissing = statuses.some(({ name, hasToldTime }) => !hasToldTime && reachable.includes(name));
    this.#nextRollCallMs = clock.monotonicMs() + (isMissing ? backoffMs(retryMs, this.#retries) : rollCallMs);
    this.#retries = isMissing ? this.#retries + 1 : 0;
  }

  #awaitsResponse(): boolean {
    return this.#reachable().some((name) => this.#first.isAwaited(name));
  }

  #reachable(): string[] {
    return this.#parts.replica.membership.reachable().map(({ name }) => name);
  }
}
