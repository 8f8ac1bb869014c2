import { estimatedBytes } from '@grapevine/shared/log/entry.ts';
import { hlcMs, isFarAhead, maxForwardMs, packHlc } from '@grapevine/shared/log/hlc.ts';
import type { EntryDraft } from '../../../log/entry-draft.ts';
import type { ClockWindow } from '../../../replication/core/commits/clock-window.ts';
import type { Now } from '../../../replication/core/ports.ts';
import type { WriteKind } from '../../../store/disk/reserve-shares.ts';
import type { Effects } from '../effects.ts';
import type { Confirmations } from '../ownership/confirmations.ts';
import type { Claim } from '../records/records.ts';
import { type ConditionalPublish, decide, type KeyReader, type Round, verdictOfWinner } from './conditions.ts';
import type { LatestPlans } from './latest-plans.ts';
import { ceilingOf, type StoredPlan, usualValidMs, validMsAfter } from './plan.ts';
import { maxPlannedBytes, planDraft } from './plan-bytes.ts';
import { type Refusals, refusalDrafts } from './refusals.ts';

export interface RoundPorts {
  /** The name of this node. */
  readonly name: string;
  readonly plans: LatestPlans;
  readonly keys: KeyReader;
  readonly refusals: Refusals;
  /** The wall-clock time that most members show, in milliseconds. */
  readonly usualMs: () => number;
  readonly effects: Effects;
  readonly confirmations: Confirmations;
  /** Schedules a call of `wake` at a monotonic time. This replaces the time that was scheduled before. */
  readonly wakeAt: (rounds: Rounds, atMs: number) => void;
}

/** Bytes of requests that wait for a round in one slot: four full plans, which take well under a second. */
const maxWaitingBytes = 4 * maxPlannedBytes;
/** What a waiting request takes besides its message. */
const requestBytes = 512;
/**
 * Idle time before the owner writes a second plan without messages, in milliseconds. That plan lets nodes erase the
 * earlier plans (see `#emptyPlans`). If requests come meanwhile, their plans serve that purpose.
 */
const idleMs = 3_000;
/** Time after a failed write, in milliseconds. A full disk or a wrong clock lasts longer than that. */
const retryMs = 250;
/** A range of clock values that no write fits into, and that does not move the clock. It makes a write fail. */
const closedWindow: ClockWindow = { floor: 0n, ceiling: 0n };

/**
 * Serves the conditional publishes of a slot while this node owns it under one claim. It repeats this round:
 *
 * 1. Decide the waiting requests.
 * 2. Write the winners into a plan, with a record of the refusals, and wait until a majority of the voters has both.
 *    Any later owner then finds them.
 * 3. Respond to the other requests of this round, and to the winners of the previous round.
 * 4. Append the messages, and wait for a majority again.
 *
 * If the plan is confirmed too late for step 4, it is repeated with more time. The messages then also wait for a
 * renewal, which is small, and so needs little time.
 *
 * A new owner starts at step 2, with the messages of the latest plan. If the previous owner has appended them too, its
 * copies sort earlier, and hide the new copies by their idempotency keys.
 */
export class Rounds {
  readonly #claim: Claim;
  readonly #ports: RoundPorts;
  /** This owner's plans get clock values above this value, which no message of an earlier owner can exceed. */
  readonly #floor: bigint;
  /**
   * The monotonic time before which plans fail. The extra time of an inherited plan has to pass instead of being
   * skipped: other nodes would not follow a clock so far ahead, and would give their messages earlier timestamps than
   * the messages that they have read.
   */
  readonly #opensAtMs: number;
  #round: Round;
  /** Whether the messages of `#round` may be in a log already. Every plan then has to contain them. */
  #isBinding: boolean;
  #number = 1;
  /** The monotonic time at which the write of the latest plan began. */
  #plannedAtMs = 0;
  /** The `validMs` of the next plan. It is longer than usual only while the messages of `#round` need more time. */
  #validMs = usualValidMs;
  /** The `validMs` of the next renewal. `#renewedAtMs` is the time at which the write of the latest renewal began. */
  #renewalMs = usualValidMs;
  #renewedAtMs: number | undefined;
  #waiting: ConditionalPublish[] = [];
  #waitingBytes = 0;
  /** The winners of the previous round. Until the next plan is confirmed, a new owner would append them again. */
  #published: ConditionalPublish[] = [];
  /**
   * Confirmed plans without messages since the last plan with messages. After two such plans, all earlier plans can be
   * erased.
   */
  #emptyPlans = 0;
  /** Whether a write is in progress, or the pause after a failed write. */
  #isBusy = false;

  constructor(claim: Claim, ports: RoundPorts, now: Now) {
    const latest = ports.plans.of(claim.slot);
    const messages = [...(latest?.messages ?? [])];
    const limit = ports.plans.limitOf(claim.slot);
    const floor = limit !== undefined && messages.length > 0 ? ceilingOf(limit) : (latest?.hlc ?? 0n);
    this.#claim = claim;
    this.#ports = ports;
    // Only a timestamp from a period in which most clocks were wrong can be so far ahead. Waiting for that time could
    // take years.
    this.#floor = isFarAhead(floor, ports.usualMs()) ? 0n : floor;
    const leftMs = Math.min(limit?.validMs ?? 0, hlcMs(this.#floor) - now.wallMs);
    this.#opensAtMs = now.monotonicMs + leftMs - usualValidMs;
    this.#round = { ...noRound(), messages };
    this.#isBinding = messages.length > 0;
  }

  /** The tickets of all requests that have no response yet. */
  get tickets(): number[] {
    const { winners, decided } = this.#round;
    return [...this.#published, ...decided, ...winners, ...this.#waiting].map(({ ticket }) => ticket);
  }

  serve(request: ConditionalPublish, now: Now): void {
    // A request needs twice its size to be free. Large requests are then refused while small requests still fit.
    if (this.#waitingBytes + 2 * bytesOf(request) > maxWaitingBytes) {
      this.#ports.effects.refuse(request.ticket, 'too-many');
      return;
    }
    this.#waiting.push(request);
    this.#waitingBytes += bytesOf(request);
    if (!this.#isBusy) this.#plan(now);
  }

  /** Call this once at the start, unless there is a request, and then as `wakeAt` says. */
  wake(now: Now): void {
    this.#isBusy = false;
    // If this owner's renewal is on disk, only the renewal is repeated. Sending the large plan again would delay the
    // renewals of all slots even more.
    if (this.#renewedAtMs !== undefined && this.#ownLimit()?.role === 'renewal') this.#renew(now);
    else if (this.#isBinding || this.#waiting.length > 0 || this.#emptyPlans < 2) this.#plan(now);
  }

  /**
   * Decides the waiting requests unless `isDecided`, and writes the plan with the refusals (steps 1 and 2 of a round).
   */
  #plan(now: Now, isDecided = this.#isBinding): void {
    const { name, keys, refusals, usualMs, wakeAt } = this.#ports;
    const { slot, epoch } = this.#claim;
    this.#isBusy = true;
    wakeAt(this, Number.POSITIVE_INFINITY);
    if (!isDecided) {
      const { round, deferred } = decide(this.#waiting, keys, refusals, now.wallMs);
      this.#round = round;
      this.#keepWaiting(deferred);
    }
    const { messages, decided, refused, floor } = this.#round;
    // The disk space for the messages is checked with their first plan. Afterwards, nothing may refuse them.
    const kind = messages.length > 0 && !this.#isBinding ? 'new' : decided.length > 0 ? 'work' : 'upkeep';
    const plan = { slot, epoch, number: this.#number, validMs: this.#validMs, messages };
    const draft = planDraft(plan.validMs > usualValidMs ? { ...plan, role: 'renewable' } : plan, name);
    this.#plannedAtMs = now.monotonicMs;
    this.#renewedAtMs = undefined;
    const window = now.monotonicMs < this.#opensAtMs ? closedWindow : planWindow([this.#floor, floor], usualMs());
    const drafts = refused.length === 0 ? [draft] : [...refusalDrafts(refused, usualMs(), name), draft];
    this.#append(drafts, kind, window, (then) => this.#publish(then));
  }

  /**
   * Runs once a majority has the plan. Responds to the requests that store nothing, and to the winners of the previous
   * round (step 3 of a round). Then continues with the plan's messages, if it has any.
   */
  #publish(now: Now): void {
    const { keys, effects, wakeAt } = this.#ports;
    const { messages, decided, refused } = this.#round;
    this.#number++;
    refused.length = 0;
    const published = this.#published.splice(0).map((winner) => verdictOfWinner(winner, keys));
    for (const one of [...published, ...decided.splice(0)]) effects.emit({ type: 'decided', ...one });
    if (messages.length === 0) {
      this.#isBusy = false;
      this.#emptyPlans++;
      if (this.#waiting.length > 0) this.#plan(now);
      else if (this.#emptyPlans < 2) wakeAt(this, now.monotonicMs + idleMs);
      return;
    }
    this.#emptyPlans = 0;
    this.#isBinding = true;
    if (this.#validMs > usualValidMs) this.#renew(now);
    else this.#store();
  }

  #renew(now: Now): void {
    const { name, usualMs, wakeAt } = this.#ports;
    const { slot, epoch } = this.#claim;
    this.#isBusy = true;
    wakeAt(this, Number.POSITIVE_INFINITY);
    this.#renewedAtMs = now.monotonicMs;
    const renewal = { slot, epoch, number: this.#number - 1, validMs: this.#renewalMs, messages: [] };
    const draft = planDraft({ ...renewal, role: 'renewal' }, name);
    this.#append([draft], 'upkeep', planWindow([], usualMs()), () => this.#store());
  }

  /** Appends the plan's messages to the log (step 4 of a round). Once a majority has them, the next round begins. */
  #store(): void {
    const { winners, messages } = this.#round;
    const plan = this.#ownLimit();
    this.#append(messages, 'upkeep', { floor: 0n, ceiling: plan === undefined ? 0n : ceilingOf(plan) }, (then) => {
      this.#published = winners;
      this.#isBinding = false;
      this.#validMs = usualValidMs;
      this.#renewalMs = usualValidMs;
      this.#plan(then);
    });
  }

  /** After a pause, the latest plan can be the plan of a later owner, which gives this owner no time to append. */
  #ownLimit(): StoredPlan | undefined {
    const limit = this.#ports.plans.limitOf(this.#claim.slot);
    return limit?.epoch === this.#claim.epoch ? limit : undefined;
  }

  #append(drafts: readonly EntryDraft[], kind: WriteKind, window: ClockWindow, held: (now: Now) => void): void {
    const { effects, confirmations } = this.#ports;
    confirmations.add(effects.append(drafts, kind, window), this.#claim.slot, (confirmation, now) => {
      if (confirmation === 'held') held(now);
      else if (confirmation === 'failed') this.#failed(now);
    });
  }

  /** Refuses all requests to which this owner is not committed, so that their senders learn the cause. */
  #failed(now: Now): void {
    const { effects, wakeAt } = this.#ports;
    const { winners, decided, refused } = this.#isBinding ? noRound() : this.#round;
    for (const { ticket } of winners) effects.refuse(ticket, 'store-failed');
    // A disk without space for new messages can still take a plan without messages. Retries and earlier winners wait
    // for such a plan.
    if (winners.length > 0 && (decided.length > 0 || this.#emptyPlans < 2)) {
      this.#round = { ...noRound(), decided, refused };
      this.#plan(now, true);
      return;
    }
    for (const { ticket } of [...decided, ...this.#waiting]) effects.refuse(ticket, 'store-failed');
    // The next owner may have to wait out a renewal's time. So that time at most doubles with each failure, and a
    // single long outage does not make it long.
    if (this.#renewedAtMs !== undefined)
      this.#renewalMs = Math.min(2 * this.#renewalMs, validMsAfter(now.monotonicMs - this.#renewedAtMs));
    if (this.#isBinding) this.#validMs = validMsAfter(now.monotonicMs - this.#plannedAtMs);
    else this.#round = noRound();
    this.#keepWaiting([]);
    wakeAt(this, now.monotonicMs + retryMs);
  }

  #keepWaiting(requests: ConditionalPublish[]): void {
    this.#waiting = requests;
    this.#waitingBytes = requests.reduce((sum, request) => sum + bytesOf(request), 0);
  }
}

function noRound(): Round {
  return { winners: [], messages: [], decided: [], refused: [], floor: 0n };
}

function bytesOf({ draft }: ConditionalPublish): number {
  return requestBytes + (draft === undefined ? 0 : estimatedBytes(draft));
}

/**
 * The clock values that a plan may get. These values are near the time of most members, so that an owner with a wrong
 * clock writes no plan: later owners would have to wait for its time. Correct clocks can be `maxForwardMs` ahead,
 * because they follow the entries of other nodes.
 */
function planWindow(floors: readonly bigint[], usualMs: number): ClockWindow {
  const floor = floors.reduce((a, b) => (a > b ? a : b), packHlc(usualMs - maxForwardMs, 0));
  return { floor, ceiling: packHlc(usualMs + 2 * maxForwardMs, 0) };
}
