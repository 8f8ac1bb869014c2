import type { GatewayConfig } from '@grapevine/shared/config/schema.ts';
import { Breaker } from '@grapevine/shared/resilience/breaker.ts';
import { TrackRecord } from '@grapevine/shared/resilience/track-record.ts';
import type { FailedCallers } from './failed-callers.ts';

/**
 * From the best to the worst:
 * - `suspect`: it has failed more than the others, or returns after an ejection, and gets fewer requests.
 * - `ejected`: it is much worse than another, and gets only trial requests.
 * - `broken`: its requests have failed, and so has the check that they caused.
 * - `unhealthy`: it fails its regular health checks.
 * - `unreachable`: it accepts no connections.
 */
export const healthStates = ['sound', 'suspect', 'ejected', 'broken', 'unhealthy', 'unreachable'] as const;
export type HealthState = (typeof healthStates)[number];

export type HealthOptions = Pick<GatewayConfig, 'breaker' | 'ejection' | 'healthCheck'>;

/** The instances that are compared with each other: those of one upstream. */
export interface Peers {
  all: readonly InstanceHealth[];
  /** Whether a caller can tell which instance gets its next request: by stickiness, or by priorities. */
  isPredictable: boolean;
  readonly failedCallers: FailedCallers<InstanceHealth>;
}

/** What the health of an instance needs to know about a request. */
export interface JudgedRequest {
  readonly route: string;
  /** The caller's principal, or without one its address. */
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
 * A call that waits for a second, and 20 times as long as the route takes at the quickest instance, counts like a
 * failure. Those that began within `stallMs` may have waited for the same short stall, and count once.
 */
const late = { ms: 1_000, times: 20, stallMs: 500 };
/** Longest ejection unless `baseMs` is longer, so that a recovered instance has its traffic back within a minute. */
const maxEjectionMs = 30_000;
/** If callers can aim at an instance, several must fail. One person can be two: with a token and without. */
const callersToEject = ({ peers }: Call): number => (peers.isPredictable ? 3 : 1);
/** Reloads can rename routes without end. */
const maxRoutes = 1_024;

/**
 * Judges one instance. It has no clock and no I/O: it is told of calls, checks and connections, and opens and closes
 * the instance's breaker, which times the pauses.
 */
export class InstanceHealth implements Disposable {
  readonly breaker: Breaker;
  /** Result of the last health checks; true without any. */
  passesChecks = true;
  ejections = 0;
  /** Called when it has failed a trial after an ejection, which makes a mistake unlikely. */
  onEjectedAgain = (): void => {};
  /** Ejections since its record was last clean. */
  #ejectionsInARow = 0;
  readonly #options: HealthOptions;
  readonly #host: { readonly away: boolean };
  #record = new TrackRecord();
  /** Routes differ in their waits, and a rare one can fail without showing in the whole record. */
  readonly #routes = new Map<string, TrackRecord>();
  /** Why the breaker has last opened. */
  #cause: 'ejected' | 'broken' = 'broken';
  #trial: Call | undefined;
  #lateStartMs = -Infinity;
  #contraryChecks = 0;
  #failuresSinceCheck = 0;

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

  stateAt(nowMs: number): HealthState {
    if (this.#host.away) return 'unreachable';
    if (!this.passesChecks) return 'unhealthy';
    if (this.breaker.state !== 'closed') return this.#cause;
    return this.#record.suspicionAt(nowMs) > 0 ? 'suspect' : 'sound';
  }

  /** Whether it is sound or suspect. */
  get isInUse(): boolean {
    return this.passesChecks && !this.#host.away && this.breaker.state === 'closed';
  }

  /**
   * Whether it is in use, or only fails its checks like `other`. At a service that lacks the path of the check, all
   * instances fail it.
   */
  canReplace(other: InstanceHealth): boolean {
    return (this.passesChecks || !other.passesChecks) && !this.#host.away && this.breaker.state === 'closed';
  }

  /** Whether its pause has ended, and no trial request is open. */
  get awaitsTrial(): boolean {
    return this.breaker.state === 'half-open' && this.#trial === undefined;
  }

  /** Whether a request should rather fail than go here. Failed requests alone never cause that. */
  get refuses(): boolean {
    return this.#cause === 'broken' && this.breaker.state !== 'closed' && !this.awaitsTrial;
  }

  /** The expected wait of all requests. */
  get waitMs(): number {
    return Math.max(0, this.#record.waitMs ?? 0);
  }

  recordOf(route: string): TrackRecord {
    if (this.#routes.size > maxRoutes) this.#routes.clear();
    return this.#routes.getOrInsertComputed(route, newRecord);
  }

  /** Returns how near it is to an ejection for this route: 0 if it is sound, and 1 at the limit. */
  suspicionOf(route: string, nowMs: number): number {
    const suspicion = Math.max(this.#record.suspicionAt(nowMs), this.recordOf(route).suspicionAt(nowMs));
    return suspicion / this.#options.ejection.failures;
  }

  begin(request: JudgedRequest, peers: Peers, nowMs: number): Call {
    const call = { request, peers, startedMs: nowMs, isLate: false };
    // A long poll would keep other trials away for as long as it lasts.
    if (request.isTimed && this.awaitsTrial) this.#trial = call;
    return call;
  }

  /** The call has no response yet. */
  waiting(call: Call, nowMs: number): void {
    const waitedMs = nowMs - call.startedMs;
    if (waitedMs < late.ms || call.isLate || !call.request.isTimed) return;
    const usualMs = (instance: InstanceHealth): number => instance.recordOf(call.request.route).waitMs ?? Infinity;
    const elsewhereMs = Math.min(...this.#othersIn(call).map(usualMs));
    // One measure for all instances. Otherwise slow requests would count only at the one that has lately had more.
    if (elsewhereMs === Infinity || waitedMs <= late.times * Math.min(elsewhereMs, usualMs(this))) return;
    call.isLate = true;
    if (Math.abs(call.startedMs - this.#lateStartMs) < late.stallMs) return;
    this.#lateStartMs = call.startedMs;
    this.#compare(call, nowMs);
  }

  succeeded(call: Call, nowMs: number): void {
    const { route, caller } = call.request;
    this.#end(call, nowMs, 0);
    if (call.isLate) return;
    // A caller who can aim could otherwise alternate between good and bad requests, and count as several.
    if (!call.peers.isPredictable) call.peers.failedCallers.succeeded(caller);
    this.#beginProbation(call, nowMs);
    this.breaker.record('succeeded');
    this.#record.succeeded(nowMs);
    this.recordOf(route).succeeded(nowMs);
  }

  /** The call has ended because of its client. That proves only that the response would have taken longer. */
  abandoned(call: Call, nowMs: number): void {
    this.#end(call, nowMs, this.recordOf(call.request.route).waitMs ?? Infinity);
  }

  /** Returns whether so many requests fail that a check should tell if the instance is broken. */
  failed(call: Call, nowMs: number): boolean {
    if (this.#trial === call) this.#trial = undefined;
    const wasOnTrial = this.breaker.state === 'half-open' && this.#cause === 'broken';
    // A failed trial reopens the breaker of a broken instance. For an ejected one, the comparison decides that.
    if (wasOnTrial || this.breaker.state === 'closed') this.breaker.record('failed');
    if (!call.isLate) this.#compare(call, nowMs);
    if (wasOnTrial) return true;
    const { volume, failureRatio } = this.#options.breaker;
    // Each check needs new failures, so that a caller cannot cause one with every request.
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

  /** Takes the result of a regular check. Only several in a row change the state, and may open the breaker. */
  checked(hasPassed: boolean, opensBreaker: boolean): void {
    const { healthyAfter, unhealthyAfter } = this.#options.healthCheck;
    this.#contraryChecks = hasPassed === this.passesChecks ? 0 : this.#contraryChecks + 1;
    if (this.#contraryChecks < (hasPassed ? healthyAfter : unhealthyAfter)) return;
    this.#contraryChecks = 0;
    this.passesChecks = hasPassed;
    this.confirm(opensBreaker);
  }

  /** It accepts connections again, so it is probably a new process. */
  restarted(): void {
    this.breaker.close();
    this.#record = new TrackRecord();
    this.#routes.clear();
  }

  [Symbol.dispose](): void {
    this.breaker[Symbol.dispose]();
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

  /** Counts a failed or late call against the other instances, and ejects this one if it is much worse. */
  #compare(call: Call, nowMs: number): void {
    const { route, caller } = call.request;
    const { failedCallers } = call.peers;
    if (this.breaker.state === 'open' || failedCallers.hasFailed(caller, this, nowMs)) return;
    failedCallers.failed(caller, this, nowMs);
    if (!this.#beginProbation(call, nowMs) && this.#record.suspicionAt(nowMs) === 0) this.#ejectionsInARow = 0;
    const others = this.#othersIn(call);
    const ofRoute = others.map((other) => other.recordOf(route));
    const whole = others.map((other) => other.#record);
    this.recordOf(route).failed(ofRoute, nowMs);
    this.#record.failed(whole, nowMs);
    if (!this.#record.isMuchWorse(whole, this.#limitFor(call), nowMs)) return;
    // A caller who fails elsewhere too would fail every trial that it gets.
    if (others.some((other) => failedCallers.hasFailed(caller, other, nowMs))) return;
    failedCallers.forget(this);
    this.ejections++;
    this.#ejectionsInARow++;
    this.#routes.clear();
    this.#open('ejected');
    if (this.#ejectionsInARow > 1) this.onEjectedAgain();
  }

  /**
   * At the outcome of its trial, an ejected instance returns just below the limit: `callersToEject` failures eject it
   * again, unless the others fail too. Successes bring its traffic back gradually. Returns whether the call was such a
   * trial.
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
    this.breaker.open();
  }

  #othersIn({ peers }: Call): InstanceHealth[] {
    return peers.all.filter((other) => other !== this && other.canReplace(this));
  }
}

const newRecord = (): TrackRecord => new TrackRecord();
