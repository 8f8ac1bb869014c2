import { busyHeader } from '@grapevine/shared/contracts/headers.ts';
import type { MemberState } from '@grapevine/shared/contracts/node-api.ts';
import type { ChannelResponse } from '@grapevine/shared/node-calls/json-call.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { Cpu } from '@grapevine/shared/ports/cpu.ts';
import { type Backoff, backoffMs } from '@grapevine/shared/resilience/backoff.ts';
import { Breaker } from '@grapevine/shared/resilience/breaker.ts';
import { TrackRecord } from '@grapevine/shared/resilience/track-record.ts';
import type { Choice } from './call.ts';
import type { NodeChannel } from './node-channel.ts';

/**
 * The states of a node, from the best to the worst. A node can be in several states, and its rank is the sum of their
 * numbers. Each state outweighs all earlier states together: a node that is only `failing` (4) ranks worse than a node
 * that is `suspect` and `slow` (3). A rank only orders the nodes; no state refuses a call.
 */
const states = {
  sound: 0,
  /** The node has failed far more calls than the other nodes. */
  suspect: 1,
  /** All publishes at the node are slow although CPU time is left, as with a failing disk. */
  slow: 2,
  /** The operation of the call has just failed at the node. */
  failing: 4,
  /** The node is far behind or makes no progress, so many messages would be missing from its responses. */
  catchingUp: 8,
  /**
   * By its last report, the node reaches no majority of the members. Messages that the node stores then have too few
   * replicas.
   */
  cutOff: 16,
  /** The members list the node under another URL. A seed can be a host name of a member, or a load balancer. */
  alias: 32,
  /** The members do not list the node as alive, or a connection or this process's own check has just failed. */
  down: 64,
  /** The node's host accepts no connections. */
  unreachable: 128,
} as const;

/**
 * Time for which a node is `failing` or `down` after a failure. A recovered node gets its first call after `maxMs` at
 * the latest; a hung node causes one slow call per period.
 */
const skips: Backoff = { firstMs: 100, maxMs: 5_000 };
/**
 * Time until a slow node gets one publish as a trial. The time is long, because each trial may be slow for its caller.
 */
const slowSkips: Backoff = { firstMs: 30_000, maxMs: 300_000 };
/** A publish that takes longer is slow, in milliseconds. A healthy node needs a few milliseconds. */
const slowMs = 500;
/**
 * Milliseconds for which all publishes must be slow, so that one stall of the disk or the process moves no publishes to
 * another node.
 */
const lastingMs = 2_000;
/** Milliseconds for which a node is treated as busy after a response has reported that the node is busy. */
const busyMs = 1_000;
/** Milliseconds for which a node is treated as overloaded after a refusal, as in the node's metric. */
const overloadedMs = 10_000;
/**
 * A busy BFF keeps the turns of its event loop short, so the BFF itself delays a call by less than this many
 * milliseconds.
 */
const maxOwnDelayMs = 1_000;
/**
 * A node is `suspect` while it has this many more failures than another node would have had for the same calls.
 * Failures are forgotten over time.
 */
const maxSuspicion = 3;
/** Weight of the newest latency in the moving average, which covers about the last ten calls. */
const latencyWeight = 0.2;
/** Half-life of the measured latency, so that a node that was slow once gets calls again. */
const latencyHalfLifeMs = 2_000;

/**
 * Tracks the health of one node. This class does no I/O: its callers report the outcomes of calls, and what the members
 * say about the node. Circuit breakers time the pauses after failures.
 */
export class NodeHealth {
  memberState: MemberState = 'alive';
  isCatchingUp = false;
  isCutOff = false;
  /**
   * The number of live members in the node's last report, including the node itself; 0 if the node has failed to
   * report.
   */
  liveMembers = 0;
  isAlias = false;
  /**
   * Whether a call to the node as an owner got no response, and no check has passed since. Calls then reach the node
   * through other nodes.
   */
  needsDetour = false;
  readonly #clock: Clock;
  readonly #host: NodeChannel['host'];
  readonly #ownCpu: Cpu;
  readonly #down = breakerWith(skips);
  readonly #slow = breakerWith(slowSkips);
  /** The operations whose last call failed. An operation that works has no breaker, and costs nothing. */
  readonly #failing = new Map<string, Breaker>();
  /**
   * The node's failures, compared with the failures of the other nodes. A success resets a breaker, but not this
   * record.
   */
  readonly #record = new TrackRecord();
  #inFlight = 0;
  readonly #inFlightByOperation = new Map<string, number>();
  #overloadedUntilMs = Number.NEGATIVE_INFINITY;
  #busyUntilMs = Number.NEGATIVE_INFINITY;
  /** When the first of the current consecutive slow publishes ended. */
  #slowSinceMs: number | undefined;
  #downSinceMs = 0;
  #connected = false;
  #latencyMs = 0;
  #measuredAtMs = 0;

  constructor(clock: Clock, host: NodeChannel['host'], ownCpu: Cpu = { isBusy: false }) {
    this.#clock = clock;
    this.#host = host;
    this.#ownCpu = ownCpu;
  }

  /**
   * Returns the sum of the states that matter for a call; lower is better. `isPreferred`: the call prefers this node.
   */
  rankFor({ operation, affinity, isLoose = false }: Choice, isPreferred: boolean): number {
    let rank = this.#rankAsMember(affinity !== undefined);
    if (operation !== undefined && this.#pauses(this.#failing.get(operation), operation)) rank += states.failing;
    if (operation === 'publish' && this.#pauses(this.#slow, operation)) rank += states.slow;
    // Some calls are best served by one node, such as publishes with keys. These calls stay with their node even if it
    // is `suspect`.
    if (isPreferred || (affinity !== undefined && !isLoose)) return rank;
    if (this.#record.suspicionAt(this.#clock.monotonicMs()) >= maxSuspicion) rank += states.suspect;
    return rank;
  }

  /**
   * Whether the node or this process was short of CPU time during a request that has taken `tookMs` so far. A late
   * response is then no sign of a failure.
   */
  wasUnderLoad(tookMs: number): boolean {
    return (this.#ownCpu.isBusy && tookMs < maxOwnDelayMs) || this.#clock.monotonicMs() - tookMs < this.#busyUntilMs;
  }

  /** Whether the node has just said that it has no spare CPU time. */
  get isBusy(): boolean {
    return this.#clock.monotonicMs() < this.#busyUntilMs;
  }

  /** Whether a call has lately found no free slot while the node had no spare CPU time. */
  get isOverloaded(): boolean {
    return this.#clock.monotonicMs() < this.#overloadedUntilMs;
  }

  /**
   * False during the pause after a failure of the whole node. After the pause, the node gets one call at a time until a
   * call succeeds.
   */
  get usable(): boolean {
    return !this.#pauses(this.#down);
  }

  /** Whether refreshes of the membership usually ask this node: its rank is better than `cutOff`. */
  get isAsked(): boolean {
    return this.#rankAsMember(true) < states.cutOff;
  }

  /** Whether the reports of the members give no reason to think that this node misses new messages. */
  get isCurrent(): boolean {
    return this.memberState === 'alive' && !this.isCutOff && !this.isCatchingUp;
  }

  /** Milliseconds since the first of the current consecutive failures of the whole node; 0 after a success. */
  get downForMs(): number {
    return this.#down.state === 'closed' ? 0 : this.#clock.monotonicMs() - this.#downSinceMs;
  }

  /** Estimated time for one more call; lower is better. */
  get load(): number {
    return (this.#inFlight + 1) * (1 + this.#currentLatency());
  }

  begin(operation: string): void {
    this.#inFlight++;
    this.#inFlightByOperation.set(operation, this.#inFlightOf(operation) + 1);
  }

  end(operation: string): void {
    this.#inFlight--;
    this.#inFlightByOperation.set(operation, this.#inFlightOf(operation) - 1);
  }

  /** Records a valid response, even if it was an error. Omit `latencyMs` if the duration says little about the node. */
  succeeded(operation: string, latencyMs?: number): void {
    this.#record.succeeded(this.#clock.monotonicMs());
    this.#failing.delete(operation);
    // A node with an open breaker still gets calls if no other node is left.
    if (this.#down.state === 'open') this.#down.close();
    else this.#down.record('succeeded');
    if (latencyMs === undefined) return;
    // The first call includes the time to connect. If that time were included in the latency, the node would get few
    // calls that could correct the latency.
    if (!this.#connected) {
      this.#connected = true;
      return;
    }
    this.measured(latencyMs);
  }

  /** Records the duration of a read, also of a read that has timed out. */
  measured(latencyMs: number): void {
    const old = this.#currentLatency();
    this.#latencyMs = old === 0 ? latencyMs : old + latencyWeight * (latencyMs - old);
    this.#measuredAtMs = this.#clock.monotonicMs();
  }

  /** Records whether a response says that the node has no spare CPU time. */
  recordLoad({ headers }: Pick<ChannelResponse, 'headers'>): void {
    if (headers[busyHeader] !== undefined) this.#busyUntilMs = this.#clock.monotonicMs() + busyMs;
  }

  /** Records that a call has found no free slot at the node. */
  foundNoSlot(): void {
    if (this.isBusy) this.#overloadedUntilMs = this.#clock.monotonicMs() + overloadedMs;
  }

  /** Records a failure that no caller can cause. More failures during the pause are treated as the same failure. */
  failed(): void {
    if (this.#down.state === 'closed') this.#downSinceMs = this.#clock.monotonicMs();
    this.#down.record('failed');
  }

  /** Records a failure that a caller may have caused, and that therefore affects only its own operation. */
  failedAt(operation: string): void {
    this.#failing.getOrInsertComputed(operation, () => breakerWith(skips)).record('failed');
  }

  /**
   * Records a failed call, and compares this node's failures with the failures of `all` nodes. Use this method only for
   * calls whose callers could not choose the node.
   */
  compareWith(all: readonly NodeHealth[]): void {
    const records = all.filter((other) => other !== this && other.usable).map((other) => other.#record);
    this.#record.failed(records, this.#clock.monotonicMs());
  }

  /**
   * Records the duration of a publish. A quick publish ends the state `slow`, so one client cannot cause that state
   * while other clients publish.
   */
  published(tookMs: number): void {
    if (this.wasUnderLoad(tookMs) || tookMs <= slowMs) {
      if (this.#slowSinceMs !== undefined) this.#slow.close();
      this.#slowSinceMs = undefined;
      return;
    }
    const nowMs = this.#clock.monotonicMs();
    this.#slowSinceMs ??= nowMs;
    // This publish counts only if it began after the first slow publish had ended. Otherwise both have waited for the
    // same stall.
    if (nowMs - this.#slowSinceMs >= Math.max(lastingMs, tookMs)) this.#slow.record('failed');
  }

  #rankAsMember(hasAffinity: boolean): number {
    // `shouldAvoid` is also true while a test connection is being opened, which usually takes less than a millisecond.
    // Such a test must not move the calls with an affinity to another node.
    if (hasAffinity ? this.#host.away : this.#host.shouldAvoid) return states.unreachable;
    if (this.memberState !== 'alive' || !this.usable) return states.down;
    let rank: number = states.sound;
    if (this.isAlias) rank += states.alias;
    if (this.isCutOff) rank += states.cutOff;
    if (this.isCatchingUp) rank += states.catchingUp;
    return rank;
  }

  /**
   * Whether `breaker` is open, or half open with a trial in progress. Any open call of `operation` is a trial; without
   * `operation`, any open call is.
   */
  #pauses(breaker: Breaker | undefined, operation?: string): boolean {
    const state = breaker?.state;
    if (state !== 'half-open') return state === 'open';
    return (operation === undefined ? this.#inFlight : this.#inFlightOf(operation)) > 0;
  }

  #inFlightOf(operation: string): number {
    return this.#inFlightByOperation.get(operation) ?? 0;
  }

  #currentLatency(): number {
    const age = this.#clock.monotonicMs() - this.#measuredAtMs;
    return this.#latencyMs * 2 ** (-age / latencyHalfLifeMs);
  }
}

function breakerWith(pauses: Backoff): Breaker {
  return new Breaker({ threshold: { failuresInARow: 1 }, resetMs: (failedTrials) => backoffMs(pauses, failedTrials) });
}
