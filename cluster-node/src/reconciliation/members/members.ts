import type { MemberDifferences } from '@grapevine/shared/contracts/cluster/agreement.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { Replica } from '../../replication/core/replica.ts';
import type { AgreedClock } from './agreed-clock.ts';
import { CatchingUp } from './catching-up.ts';
import { FirstResponses } from './first-responses.ts';
import { MemberClocks } from './member-clocks.ts';
import { Roster } from './roster.ts';
import { otherVotersAmong } from './settings.ts';
import { SharedSettings, type SharedSettingsParts } from './shared-settings.ts';
import { type PeerStatus, StatusPoll, type StatusPollParts } from './status-poll.ts';
import { StatusPollSchedule } from './status-poll-schedule.ts';
import { isErasedEverywhere } from './verdicts.ts';

export interface MembersParts
  extends SharedSettingsParts,
    Pick<StatusPollParts, 'peerNamed' | 'views' | 'hash' | 'onCorruption'> {
  readonly forgetAfterMs: number;
  readonly replica: Pick<Replica, 'membership' | 'hasJoined' | 'undeliveredBy'>;
  /** The clock of this machine. */
  readonly clock: Clock;
}

/**
 * What this node knows about the other members before it destroys or decides anything: who they are, their time and
 * their settings. Each of these subjects has its own class. `Members` runs the status polls and passes the responses to
 * those classes. It has no timers: a background task calls `watch` about once a second, and when members change.
 */
export class Members {
  readonly roster: Roster;
  readonly clocks: MemberClocks;
  readonly clock: AgreedClock;
  readonly settings: SharedSettings;
  readonly peerNamed: StatusPollParts['peerNamed'];
  readonly #parts: MembersParts;
  readonly #first = new FirstResponses();
  readonly #catchingUp: CatchingUp;
  readonly #statusPoll: StatusPoll;
  readonly #schedule: StatusPollSchedule;
  /**
   * Whether this node has joined, and has either heard from, or stopped waiting for, each member that was reachable
   * then.
   */
  #hasAsked = false;
  /** From the last status poll. */
  #statuses: readonly PeerStatus[] = [];

  constructor(parts: MembersParts) {
    const { replica } = parts;
    this.#parts = parts;
    this.peerNamed = parts.peerNamed;
    this.settings = new SharedSettings(parts, () => this.isAlone);
    this.#catchingUp = new CatchingUp(parts, this.#first);
    this.roster = new Roster({ ...parts, membership: replica.membership });
    const isAlone = (): boolean => replica.hasJoined && this.isAlone;
    const { voters } = parts.settings;
    this.clocks = new MemberClocks({ ...parts, self: replica.membership.self.name, voters, isAlone });
    this.clock = this.clocks.agreed;
    this.#schedule = new StatusPollSchedule(parts.clock);
    this.#statusPoll = this.newStatusPoll();
  }

  get isAlone(): boolean {
    return this.roster.names.length === 0;
  }

  /** Whether this node's clock has yet to be compared with the clocks of the reachable members. */
  get isComparingClock(): boolean {
    return !this.#hasAsked || (this.clocks.own.hasJumped && this.#reachable().length > 0);
  }

  get clockWrongByMs(): number | undefined {
    return this.clocks.own.wrongByMs;
  }

  /** Whether this node has no response from any other member yet, but expects a response soon. */
  get isAsking(): boolean {
    const hasPolled = this.settings.hasFoundMajority || this.#statuses.length > 0;
    return !this.#first.hasAny && (this.#awaitsResponse() || (!hasPolled && !this.isAlone));
  }

  get hasSharedRules(): boolean {
    return this.settings.hasSharedRules || this.isAlone;
  }

  get erasingPause(): string | undefined {
    return this.settings.pause;
  }

  /**
   * Whether a member is back after this node has erased by its own clock, and `watch` has yet to mark the hash-only
   * entries as unverified.
   */
  get isAboutToMarkUnverified(): boolean {
    return this.clocks.earlyExpiry.isAboutToMarkUnverified(this.clock);
  }

  /** The members whose lists of voters conflict with this node's; see `otherVotersAmong`. */
  get otherVoters(): string[] {
    return this.settings.prevail ? [] : otherVotersAmong(this.settings.own.voters, this.#statuses);
  }

  get ahead(): readonly string[] {
    return this.#catchingUp.ahead;
  }

  /** Time until the next status poll is due, in milliseconds. */
  get nextStatusPollInMs(): number {
    return this.#schedule.dueInMs;
  }

  /**
   * In a new status poll, a member's vote is current only once that member has the entries that this node had at the
   * poll's first request.
   */
  newStatusPoll(): StatusPoll {
    const { roster, clock, settings } = this;
    return new StatusPoll({ ...this.#parts, self: this.#parts.replica.membership.self.name, roster, clock, settings });
  }

  /**
   * Updates the progress of this node's start-up. Call it before reading `isComparingClock` or `ahead`. A step that is
   * done stays done, so a member that comes later does not stop this node again.
   */
  reviewStart(duty: 'accept' | 'own'): void {
    // 1. To accept messages, this node has to hear from the reachable members.
    this.#hasAsked ||= this.#parts.replica.hasJoined && !this.#awaitsResponse();
    // 2. To own slots, this node also has to copy the entries that those members had. Only their responses show which
    //    entries these are.
    if (duty === 'own' && !this.isComparingClock && !this.isAsking) this.#catchingUp.review(this.roster.names);
  }

  /** Keeps the roster, the agreed clock and `differences` up to date. */
  async watch(): Promise<void> {
    const { replica } = this.#parts;
    const { clock } = this;
    this.#schedule.noteReachable(replica.membership.reachable());
    const cannotWait = this.clocks.needsStatusPoll || !this.settings.hasFoundMajority;
    if (cannotWait || this.#schedule.dueInMs <= 0) await this.#pollStatuses();
    await this.settings.save(clock.wallMs());
    await this.roster.save();
    await this.clocks.earlyExpiry.review(clock, this.clocks.own);
  }

  /** Whether a member has responded to the last status poll of `watch`. */
  responds(name: string): boolean {
    return this.#statuses.some((status) => status.name === name && status.response !== 'unreachable');
  }

  differences(): MemberDifferences {
    const wrongClocks = this.clock.wrongClocks(this.#parts.replica.membership.self.name, this.clocks.own.isSuspect);
    const otherRules = this.#statuses.filter(({ response }) => response === 'other-rules').map(({ name }) => name);
    return { wrongClocks, otherRules };
  }

  /** Returns the entries among `seqs`, which must ascend, that every other member has erased too. */
  async erasedEverywhere(origin: string, seqs: readonly number[]): Promise<Set<number>> {
    const erased = new Set<number>();
    // A member that is absent or has other rules cannot confirm anything. Polling anyway would cost requests for each
    // object of the archive, and requested erasures would wait behind these requests.
    if (this.#statuses.some(({ response }) => response !== 'same-rules')) return erased;
    // A node that has just started may not know yet that it has peers.
    if (this.clock.wallMs() === 0) return erased;
    for (let rest = seqs; rest[0] !== undefined;) {
      const poll = await this.#statusPoll.poll(origin, rest[0]);
      for (const seq of rest) if (seq < poll.endSeq && isErasedEverywhere(poll.votesOn(seq))) erased.add(seq);
      rest = rest.filter((seq) => seq >= poll.endSeq);
    }
    return erased;
  }

  async #pollStatuses(): Promise<void> {
    const { clock } = this;
    const reachable = this.#reachable();
    const askedMs = clock.monotonicMs();
    const { hasJoined } = this.#parts.replica;
    const compareClocks = this.clocks.beginComparison();
    const statuses = await this.#statusPoll.take();
    this.#statuses = statuses;
    this.#first.note(statuses, reachable, askedMs, clock.monotonicMs());
    compareClocks(statuses);
    this.settings.note(statuses, hasJoined);
    const isResponseMissing = statuses.some(({ name, hasToldTime }) => !hasToldTime && reachable.includes(name));
    this.#schedule.noteStatusPoll(isResponseMissing);
  }

  #awaitsResponse(): boolean {
    return this.#reachable().some((name) => this.#first.isAwaited(name));
  }

  #reachable(): string[] {
    return this.#parts.replica.membership.reachable().map(({ name }) => name);
  }
}
