import type { MemberDifferences } from '@grapevine/shared/contracts/cluster/agreement.ts';
import { toHex } from '@grapevine/shared/encoding/bytes.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { Replica } from '../../replication/core/replica.ts';
import { uncheckAllHoles } from '../erasure-notes/unchecked-holes.ts';
import type { RetentionRules } from '../retention/rules.ts';
import type { LogStore } from '../store/log-store.ts';
import { AgreedClock } from './agreed-clock.ts';
import { RollCall, type RollCallParts, type Standing } from './roll-call.ts';
import { Roster } from './roster.ts';
import { isErasedEverywhere } from './verdicts.ts';

export interface MembersParts extends Pick<RollCallParts, 'peerNamed' | 'views'> {
  readonly rules: RetentionRules;
  /** Undefined if this node does not prune. */
  readonly pruneAfterSeconds: number | undefined;
  readonly forgetAfterMs: number;
  readonly store: Pick<LogStore, 'flushed' | 'maintain'>;
  readonly replica: Pick<Replica, 'membership' | 'hasJoined'>;
  /** The clock of this machine. */
  readonly clock: Clock;
}

/**
 * Time between two roll calls while no member starts or stops, in milliseconds. Each costs one request to every member,
 * and operators learn of a wrong clock this much later.
 */
const rollCallMs = 10_000;
/** If the agreed time goes back by more, it was wrong before, in milliseconds. Members tell it in whole seconds. */
const maxStepBackMs = 30_000;

/**
 * What this node knows about the other members before it destroys anything: who they are, their time and their rules.
 * It has no timers: its user calls `watch` about once a second.
 */
export class Members {
  readonly roster: Roster;
  readonly clock: AgreedClock;
  /** This node's `PruningState.rules`. */
  readonly rulesDigest: string;
  readonly peerNamed: RollCallParts['peerNamed'];
  readonly #parts: MembersParts;
  readonly #rollCall: RollCall;
  #nextRollCallMs = Number.NEGATIVE_INFINITY;
  /** The processes that were reachable at the last roll call. Rules change only with a restart. */
  #processes = '';
  /** From the last roll call. */
  #standings: readonly Standing[] = [];
  /** From then on, this node follows its own clock if no member has told its time. */
  readonly #stopWaitingMs: number;
  #hasStoppedWaiting = false;
  #lastTimeMs = 0;

  constructor(parts: MembersParts) {
    const { rules, pruneAfterSeconds, replica, clock } = parts;
    this.#parts = parts;
    this.peerNamed = parts.peerNamed;
    this.rulesDigest = `${toHex(rules.digest())}/${pruneAfterSeconds ?? 'never'}`;
    this.roster = new Roster({ ...parts, membership: replica.membership });
    this.clock = new AgreedClock(clock, () => this.#hasStoppedWaiting || (replica.hasJoined && this.isAlone));
    this.#stopWaitingMs = clock.monotonicMs() + parts.forgetAfterMs;
    this.#rollCall = this.newRollCall();
  }

  get isAlone(): boolean {
    return this.roster.names.length === 0;
  }

  /** Its members count as current only once they have what this node has at the first call. */
  newRollCall(): RollCall {
    const { roster, clock, rulesDigest } = this;
    return new RollCall({ ...this.#parts, self: this.#parts.replica.membership.self.name, roster, clock, rulesDigest });
  }

  /** Keeps the roster, the agreed clock and `differences` up to date. */
  async watch(): Promise<void> {
    const { replica, store } = this.#parts;
    const { clock } = this;
    const processes = String(replica.membership.reachable().map(({ name, bootEpoch }) => `${name} ${bootEpoch}`));
    if (processes !== this.#processes || !clock.hasHeardOthers || clock.monotonicMs() >= this.#nextRollCallMs) {
      this.#standings = await this.#rollCall.take();
      this.#processes = processes;
      this.#nextRollCallMs = clock.monotonicMs() + rollCallMs;
    }
    await this.roster.save();
    // Retention must not rest for ever on a node that stays cut off. It may erase too early then, and so it may have if
    // the time goes back.
    const nowMs = clock.wallMs();
    const stopsWaiting = nowMs === 0 && clock.monotonicMs() >= this.#stopWaitingMs;
    if (stopsWaiting || (nowMs > 0 && nowMs < this.#lastTimeMs - maxStepBackMs)) await store.maintain(uncheckAllHoles);
    this.#hasStoppedWaiting ||= stopsWaiting;
    if (nowMs > 0) this.#lastTimeMs = nowMs;
  }

  /** Whether a member has responded to the last roll call of `watch`. */
  responds(name: string): boolean {
    return this.#standings.some((standing) => standing.name === name && standing.response !== 'unreachable');
  }

  differences(): MemberDifferences {
    const wrongClocks = this.clock.wrongClocks(this.#parts.replica.membership.self.name);
    const otherRules = this.#standings.filter(({ response }) => response === 'other-rules').map(({ name }) => name);
    return { wrongClocks, otherRules };
  }

  /** Returns those of the entries `seqs`, in ascending order, that every other member has erased too. */
  async erasedEverywhere(origin: string, seqs: readonly number[]): Promise<Set<number>> {
    const erased = new Set<number>();
    // Otherwise the archive would ask again and again for each object, and requested erasures would wait behind that.
    if (this.#standings.some(({ response }) => response !== 'same-rules')) return erased;
    // A node that has just started may not know yet that it has peers.
    if (this.clock.wallMs() === 0) return erased;
    for (let rest = seqs; rest[0] !== undefined; ) {
      const poll = await this.#rollCall.poll(origin, rest[0]);
      for (const seq of rest) if (seq < poll.endSeq && isErasedEverywhere(poll.votesOn(seq))) erased.add(seq);
      rest = rest.filter((seq) => seq >= poll.endSeq);
    }
    return erased;
  }
}
