import type { GatewayConfig } from '@grapevine/shared/config/schema.ts';
import { Breaker } from '@grapevine/shared/resilience/breaker.ts';
import { TrackRecord } from '@grapevine/shared/resilience/track-record.ts';
import { CheckResults } from './check-results.ts';
import type { FailedCallers } from './failed-callers.ts';
import type { ServedKinds } from './served-kinds.ts';
import { WarmUp } from './warm-up.ts';

/** The states from the best to the worst, with their reasons. */
export const stateReasons = {
  sound: 'it fails neither its health checks, nor more requests than the others',
  suspect: 'it has failed more requests than the others, or returns after an ejection',
  starting: 'it has not passed a health check since it was added or restarted',
  isolated: 'it reaches no majority of the nodes, and another instance reaches more',
  ejected: 'it has failed or delayed requests that another instance would have served',
  broken: 'its requests or health checks have failed, and its breaker is open',
  unhealthy: 'it fails its health checks',
  unreachable: 'it accepts no connections',
};
export type HealthState = keyof typeof stateReasons;
export const healthStates = Object.keys(stateReasons) as readonly HealthState[];

export type HealthOptions = Pick<GatewayConfig, 'breaker' | 'ejection' | 'healthCheck'>;

/** The instances of one upstream, which are compared with each other. */
export interface Peers {
  all: readonly InstanceHealth[];
  /** Whether a caller can tell which instance gets its next request: by stickiness, or by priorities. */
  isPredictable: boolean;
  /** How many requests each instance is meant to get, in any unit. */
  sizes: ReadonlyMap<InstanceHealth, number>;
  readonly failedCallers: FailedCallers<InstanceHealth>;
  /** Undefined unless the upstream is sticky. */
  readonly servedKinds: ServedKinds | undefined;
  readonly slowStartMs: number;
}

/** What the health of an instance needs to know about a request. */
export interface JudgedRequest {
  readonly route: string;
  readonly method: string;
  readonly path: string;
  /** The caller's principal, or the caller's address if there is no principal. */
  readonly caller: string;
  /** Whether the instance decides how long the response takes, unlike for a long poll or an upload. */
  readonly isTimed: boolean;
  readonly upgrade: boolean;
}

/** A request at one instance. */
export interface Call {
  readonly request: JudgedRequest;
  readonly peers: Peers;
  readonly startedMs: number;
  isLate: boolean;
}

/**
 * A call is late, and is treated as a failure, once it has waited at least `ms`, and `times` as long as the route takes
 * at the quickest instance. Late calls that began within `stallMs` of each other may have waited for the same short
 * stall, and count once.
 */
const late = { ms: 1_000, times: 20, stallMs: 500 };
/** A sticky or new instance may respond slowly, but a call that is still open after this time is treated as hung. */
const hangsMs = 10_000;
/**
 * Requests that go to other instances between two trials. Otherwise, with little traffic, a large share of the requests
 * would be trials.
 */
const requestsPerTrial = 30;
/** Longest ejection unless `baseMs` is longer, so that a recovered instance has its traffic back within a minute. */
const maxEjectionMs = 30_000;
/**
 * How many callers must fail at an instance before it is ejected. A caller who can predict the instance could fail
 * there on purpose, and can appear as two callers: once with a token, and once without.
 */
const callersToEject = ({ peers }: Call): number => (peers.isPredictable ? 3 : 1);
/**
 * After `failures` in a row, callers who have failed at an instance avoid that instance for `ms`, whatever its stated
 * weight. Each additional failure makes that time `growth` times as long.
 */
const failingRow = { failures: 4, ms: 500, growth: 8 };
/** After so many failures in a row, the clients of a sticky instance have nothing to lose by a move. */
const servesNobodyAfter = 10;
/** The most routes with a track record. Without a limit, every reload that renames a route would add a record. */
const maxRoutes = 1_024;

/**
 * Tracks the health of one instance. This class has no clock and no I/O: its callers report calls, checks and
 * connections. The class opens and closes the instance's circuit breaker, which times the pauses.
 */
export class InstanceHealth implements Disposable {
  readonly breaker: Breaker;
  readonly checks = new CheckResults();
  readonly warmUp = new WarmUp();
  ejections = 0;
  /**
   * Called when the instance has failed a trial after an ejection, which makes it unlikely that the ejection was a
   * mistake.
   */
  onEjectedAgain = (): void => {};
  /** Ejections since the instance's record was last clean. */
  #ejectionsInARow = 0;
  readonly #options: HealthOptions;
  readonly #host: { readonly away: boolean };
  #record = newRecord();
  /**
   * A record for each route: routes differ in their waits, and the failures of a rare route would vanish in `#record`.
   */
  readonly #routes = new Map<string, TrackRecord>();
  /** Why the breaker has last opened. */
  #cause: 'ejected' | 'broken' = 'broken';
  #trial: Call | undefined;
  /** When the last call that was counted as late began. */
  #lateStartMs = -Infinity;
  #failuresSinceCheck = 0;
  #failuresInARow = 0;
  #failedMs = -Infinity;
  #shedMs = -Infinity;
  #requestsUntilTrial = 0;

  constructor(options: HealthOptions, host: { readonly away: boolean }) {
    const { breaker, ejection } = options;
    const ejectionMs = (): number =>
      Math.min(ejection.baseMs * this.#ejectionsInARow, Math.max(ejection.baseMs, maxEjectionMs));
    this.#options = options;
    this.#host = host;
    this.breaker = new Breaker({
      threshold: { windowMs: breaker.windowMs },
      resetMs: () => (this.#cause === 'broken' ? breaker.resetMs : ejectionMs()),
    });
  }

  /**
   * `hasReadyPeer` tells whether another instance `isReady`. Without a ready peer, a new instance is used like any
   * other.
   */
  stateAt(nowMs: number, hasReadyPeer: () => boolean): HealthState {
    if (this.#host.away) return 'unreachable';
    if (!this.checks.arePassing) return 'unhealthy';
    if (this.breaker.state !== 'closed') return this.#cause;
    const { readiness } = this.checks;
    if (readiness !== 'ready' && hasReadyPeer()) return readiness === 'isolated' ? 'isolated' : 'starting';
    return this.#record.suspicionAt(nowMs) > 0 ? 'suspect' : 'sound';
  }

  /** Whether nothing is known that keeps requests away from the instance. */
  get isInUse(): boolean {
    return (
      this.checks.arePassing &&
      this.checks.readiness !== 'unready' &&
      !this.#host.away &&
      this.breaker.state === 'closed'
    );
  }

  /** Whether the instance is in use, and has passed a check. */
  get isReady(): boolean {
    return this.checks.readiness === 'ready' && this.isInUse;
  }

  /**
   * Whether the instance is in use, or only fails its checks as `other` does. If a service does not have the path of
   * the check, all its instances fail the check.
   */
  canReplace(other: InstanceHealth): boolean {
    if (this.checks.readiness !== 'ready' && other.isReady) return false;
    return (this.checks.arePassing || !other.checks.arePassing) && !this.#host.away && this.breaker.state === 'closed';
  }

  /** Whether the instance's pause has ended, and no trial request is open. */
  get awaitsTrial(): boolean {
    return this.breaker.state === 'half-open' && this.#trial === undefined && this.#requestsUntilTrial <= 0;
  }

  /** Whether a request should fail instead of going to this instance. Failed requests alone never make this true. */
  get refuses(): boolean {
    return this.#cause === 'broken' && this.breaker.state !== 'closed' && !this.awaitsTrial;
  }

  /** Whether all the latest calls of the instance have failed, from any callers. */
  keepsFailingAt(nowMs: number): boolean {
    const further = this.#failuresInARow - failingRow.failures;
    return further >= 0 && nowMs - this.#failedMs < failingRow.ms * failingRow.growth ** further;
  }

  /** The expected wait of all requests. */
  get waitMs(): number {
    return Math.max(0, this.#record.waitMs ?? 0);
  }

  recordOf(route: string): TrackRecord {
    if (this.#routes.size > maxRoutes) this.#routes.clear();
    return this.#routes.getOrInsertComputed(route, newRecord);
  }

  /** Returns how near the instance is to an ejection for this route: 0 if it is sound, and 1 at the limit. */
  suspicionOf(route: string, nowMs: number): number {
    const suspicion = Math.max(this.#record.suspicionAt(nowMs), this.recordOf(route).suspicionAt(nowMs));
    return suspicion / this.#options.ejection.failures;
  }

  begin(request: JudgedRequest, peers: Peers, nowMs: number): Call {
    const call = { request, peers, startedMs: nowMs, isLate: false };
    this.warmUp.rampAt(peers.slowStartMs, nowMs);
    for (const other of peers.all) if (other.#requestsUntilTrial > 0) other.#requestsUntilTrial--;
    // A long poll would keep other trials away for as long as it lasts.
    if (request.isTimed && this.awaitsTrial) this.#trial = call;
    return call;
  }

  /**
   * Records that the call has no response yet. A slow response is no reason to eject an instance that is warming up,
   * which needs requests to become quick, or a sticky instance, whose users would lose their sessions.
   */
  waiting(call: Call, nowMs: number): void {
    const isExcused = this.warmUp.isUnderWay || call.peers.servedKinds !== undefined;
    if (!isExcused || nowMs - call.startedMs >= hangsMs) this.#countIfLate(call, nowMs);
  }

  succeeded(call: Call, nowMs: number): void {
    const { route, caller } = call.request;
    this.#end(call, nowMs, 0);
    this.warmUp.countCall();
    if (call.isLate) return;
    this.#failuresInARow = 0;
    const { servedKinds } = call.peers;
    if (nowMs - call.startedMs < hangsMs && !this.#isOverdue(call, nowMs)) servedKinds?.served(call.request, this);
    // A success lets the caller's next failure count again, unless callers can predict their instance. In that case,
    // one caller could alternate between good and bad requests, and so eject an instance as if several callers had
    // failed.
    if (!call.peers.isPredictable) call.peers.failedCallers.succeeded(caller);
    this.#beginProbation(call, nowMs);
    this.breaker.record('succeeded');
    this.#record.succeeded(nowMs);
    this.recordOf(route).succeeded(nowMs);
  }

  /** The call has ended because of its client. That proves only that the response would have taken longer. */
  abandoned(call: Call, nowMs: number): void {
    this.#countIfLate(call, nowMs);
    this.#end(call, nowMs, this.recordOf(call.request.route).waitMs ?? Infinity);
  }

  /**
   * The instance has refused the call because of overload. That is no failure, and the speed of the refusal says
   * nothing about the instance.
   */
  shed(call: Call, nowMs: number): void {
    if (this.#trial === call) this.#trial = undefined;
    this.#shedMs = nowMs;
  }

  /** Returns whether so many requests fail that a check should tell if the instance is broken. */
  failed(call: Call, nowMs: number): boolean {
    if (this.#trial === call) this.#trial = undefined;
    const wasOnTrial = this.breaker.state === 'half-open' && this.#cause === 'broken';
    // A failed trial request reopens the breaker of a broken instance. Whether an ejected instance is ejected again is
    // decided by `#compare`, which compares its failures with the failures of the other instances.
    if (wasOnTrial || this.breaker.state === 'closed') this.breaker.record('failed');
    if (!call.isLate) this.#compare(call, nowMs);
    if (wasOnTrial) return true;
    const { volume, failureRatio } = this.#options.breaker;
    // Each check needs new failures, so that a caller cannot cause a check with every request.
    if (++this.#failuresSinceCheck < volume * failureRatio) return false;
    const { requests, failures } = this.breaker.window;
    if (requests < volume || failures < requests * failureRatio) return false;
    this.#failuresSinceCheck = 0;
    return true;
  }

  /** Takes the result of a check that `failed` has asked for. A passed check does not end an ejection. */
  confirm(isBroken: boolean): void {
    if (isBroken) this.#open('broken');
    else if (this.#cause === 'broken') this.breaker.close();
  }

  /** The instance has refused the connection of a check, so whatever listens there next is a new process. */
  stopped(): void {
    if (this.checks.readiness === 'ready') this.warmUp.begin();
    this.checks.readiness = 'unready';
  }

  /** Takes the result of a regular check. Only several results in a row change the state, and may open the breaker. */
  checked(hasPassed: boolean, opensBreaker: boolean): void {
    const hasChanged = this.checks.add(hasPassed, this.#options.healthCheck);
    if (hasChanged) this.confirm(opensBreaker);
  }

  /** The instance accepts connections again, so it is probably a new process. */
  restarted(): void {
    this.breaker.close();
    this.#record = newRecord();
    this.#routes.clear();
    this.warmUp.begin();
  }

  [Symbol.dispose](): void {
    this.breaker[Symbol.dispose]();
  }

  #isOverdue(call: Call, nowMs: number): boolean {
    const waitedMs = nowMs - call.startedMs;
    if (waitedMs < late.ms || !call.request.isTimed) return false;
    // An instance that sheds load is slow because it is busy, and its ejection would overload the other instances.
    if (nowMs - this.#shedMs < late.ms) return false;
    const usualMs = (instance: InstanceHealth): number => instance.recordOf(call.request.route).waitMs ?? Infinity;
    const elsewhereMs = Math.min(...this.#othersIn(call).map(usualMs));
    // All instances are measured against the quickest, even if this instance is the quickest. If each instance were
    // measured only against the other instances, a request that is slow everywhere would count only at the instance
    // that has lately had more requests of that kind.
    return elsewhereMs !== Infinity && waitedMs > late.times * Math.min(elsewhereMs, usualMs(this));
  }

  #countIfLate(call: Call, nowMs: number): void {
    if (call.isLate || !this.#isOverdue(call, nowMs)) return;
    call.isLate = true;
    if (Math.abs(call.startedMs - this.#lateStartMs) < late.stallMs) return;
    this.#lateStartMs = call.startedMs;
    this.#compare(call, nowMs);
  }

  /** Records the wait of a call that has ended, unless it is shorter than `leastMs`. */
  #end(call: Call, nowMs: number, leastMs: number): void {
    this.waiting(call, nowMs);
    if (this.#trial === call) this.#trial = undefined;
    const waitedMs = nowMs - call.startedMs;
    if (!call.request.isTimed || waitedMs < leastMs || this.breaker.state === 'open') return;
    this.#record.waited(waitedMs);
    this.recordOf(call.request.route).waited(waitedMs);
  }

  /**
   * Records a failed or late call, compares this instance with the other instances, and ejects this instance if it is
   * much worse.
   */
  #compare(call: Call, nowMs: number): void {
    const { route, caller } = call.request;
    const { failedCallers, servedKinds, sizes } = call.peers;
    this.#failuresInARow++;
    this.#failedMs = nowMs;
    if (this.breaker.state === 'open' || failedCallers.hasFailed(caller, this, nowMs)) return;
    const served = servedKinds?.failed(call.request, this);
    if (served === 'never' || (served === 'earlier' && this.#failuresInARow < servesNobodyAfter)) return;
    failedCallers.failed(caller, this, nowMs);
    if (!this.#beginProbation(call, nowMs) && this.#record.isCleanAt(nowMs)) this.#ejectionsInARow = 0;
    const others = this.#othersIn(call);
    const ofRoute = others.map((other) => other.recordOf(route));
    const whole = others.map((other) => other.#record);
    const ratios = others.map((other) => (sizes.get(other) ?? 1) / (sizes.get(this) ?? 1));
    this.recordOf(route).failed(ofRoute, nowMs, ratios);
    this.#record.failed(whole, nowMs, ratios);
    if (!this.#record.isMuchWorse(whole, this.#limitFor(call), nowMs, ratios)) return;
    // A caller who also fails at other instances ejects no instance. Otherwise each trial request from that caller
    // would renew an ejection.
    if (others.some((other) => failedCallers.hasFailed(caller, other, nowMs))) return;
    failedCallers.forget(this);
    this.ejections++;
    this.#ejectionsInARow++;
    this.#routes.clear();
    this.#open('ejected');
    if (this.#ejectionsInARow > 1) this.onEjectedAgain();
  }

  /**
   * After its trial, an ejected instance returns with a suspicion just below the limit. `callersToEject` failures then
   * eject it again, unless the other instances fail too. Successes bring its traffic back gradually. Returns whether
   * the call was the trial of an ejected instance.
   */
  #beginProbation(call: Call, nowMs: number): boolean {
    if (this.breaker.state !== 'half-open' || this.#cause !== 'ejected') return false;
    this.#record.retry(this.#limitFor(call) - callersToEject(call) + 0.5, nowMs);
    this.breaker.close();
    return true;
  }

  #limitFor(call: Call): number {
    return Math.max(this.#options.ejection.failures, callersToEject(call));
  }

  #open(cause: 'ejected' | 'broken'): void {
    this.#cause = cause;
    this.#trial = undefined;
    this.#requestsUntilTrial = cause === 'ejected' && this.#ejectionsInARow > 1 ? requestsPerTrial : 0;
    this.breaker.open();
  }

  #othersIn({ peers }: Call): InstanceHealth[] {
    return peers.all.filter((other) => other !== this && other.canReplace(this));
  }
}

const newRecord = (): TrackRecord => new TrackRecord('long');
