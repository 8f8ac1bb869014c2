import type { Registry } from '@prometheus-io/client';
import { type Clock, systemClock } from '../ports/clock.ts';
import { exposeGauge } from '../telemetry/scraped-metrics.ts';
import { FairQueue, type Share } from './fair-queue.ts';

/** Milliseconds of each turn in which requests may begin. That is enough for some dozen requests. */
const budgetMs = 10;
/**
 * Requests that may begin in one turn. The time limit alone is not enough: the requests of one HTTP/2 connection do
 * their work only after all these requests have begun.
 */
const maxPerTurn = 128;
/**
 * Waiting requests yield to at most `connections` new connections in a row, and for at most `ms`, so that a flood of
 * connections does not stop all work. The first turns still finish earlier requests, so a short time would accept few
 * connections.
 */
const accepting = { connections: 256, ms: 250 };
/**
 * The fewest turns of the event loop that a request must have waited before it is refused for its wait. So a single
 * long pause, such as a garbage collection, causes no refusals: it is over before refusing requests could help.
 */
const leastTurns = 4;
/** Time after its last refusal for which a process is treated as overloaded. */
const overloadedMs = 10_000;

/**
 * The default for how long a request may wait before it is refused. A burst that is worked off within this time loses
 * no request, and a refusal still comes within a second.
 */
export const defaultMaxWaitMs = 500;

/** A request that cannot begin at once. Exactly one of its functions is called. */
export interface WaitingRequest extends Share {
  begin(): void;
  refuse(): void;
}

/**
 * Keeps the turns of the event loop short, and refuses the requests for which the process has no time.
 *
 * Node would serve the requests of all connections in one turn, and accepts only one connection per turn. Without spare
 * CPU time, new clients and health checks would wait in the kernel, where nothing can refuse them. Here, requests wait
 * for a later turn instead, and callers take turns, so the callers who send the most are refused.
 */
export class RequestPacer {
  /** Longest wait of a request, in milliseconds. */
  maxWaitMs = defaultMaxWaitMs;
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #waiting = new FairQueue<{ readonly request: WaitingRequest; readonly arrivedMs: number }>();
  #isTurnOpen = false;
  #begun = 0;
  #budgetEndsMs = 0;
  #hasAccepted = false;
  #acceptedInARow = 0;
  /** Since when each turn has accepted a connection, and no request has begun. */
  #acceptingSinceMs: number | undefined;
  /** The sum of the pauses that are not included in the waiting time of requests. */
  #pausedMs = 0;
  #checkedMs = 0;
  #delayMs = 0;
  #refusedMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Pick<Clock, 'monotonicMs'> = systemClock) {
    this.#clock = clock;
  }

  /** How long the last request that began has waited, in milliseconds; 0 if no request waits now. */
  get delayMs(): number {
    return this.#waiting.size === 0 ? 0 : this.#delayMs;
  }

  /** Whether the pacer has lately refused a request. */
  get isOverloaded(): boolean {
    return this.#clock.monotonicMs() - this.#refusedMs < overloadedMs;
  }

  /** Whether a request may begin now, which is the usual case. If not, pass the request to `defer`. */
  mayBegin(): boolean {
    this.#openTurn();
    return this.#waiting.size === 0 && this.#acceptingSinceMs === undefined && this.#takeTime();
  }

  defer(request: WaitingRequest): void {
    const arrivedMs = this.#clock.monotonicMs();
    if (this.#waiting.size === 0) this.#checkedMs = arrivedMs;
    this.#waiting.add({ request, arrivedMs }, request, this.#waitClockAt(arrivedMs));
    this.#openTurn();
  }

  /**
   * Call this method for each connection of the server. If more connections may be queued, requests then wait until a
   * turn finds no new connection. A single connection at an idle server delays nothing.
   */
  connectionAccepted(): void {
    this.#hasAccepted = true;
    if (++this.#acceptedInARow > 1 || this.#waiting.size > 0) this.#acceptingSinceMs ??= this.#clock.monotonicMs();
    this.#openTurn();
  }

  #openTurn(): void {
    if (this.#isTurnOpen) return;
    this.#isTurnOpen = true;
    setImmediate(this.#endTurn);
  }

  #takeTime(): boolean {
    const nowMs = this.#clock.monotonicMs();
    if (this.#begun === 0) this.#budgetEndsMs = nowMs + budgetMs;
    if (nowMs >= this.#budgetEndsMs || this.#begun === maxPerTurn) return false;
    this.#begun++;
    return true;
  }

  readonly #endTurn = (): void => {
    const hasServed = this.#begun > 0;
    this.#isTurnOpen = false;
    this.#begun = 0;
    if (hasServed && this.#waiting.size > 0) this.#refuseOverdue();
    if (!this.#keepsAccepting()) {
      // After a single connection, one more turn shows whether another connection follows.
      if (this.#waiting.size === 0 && this.#acceptedInARow === 0) return;
      // Each request gets a separate callback. The promises of one request then run, and use up the turn's time, before
      // the next request begins.
      for (let i = Math.min(this.#waiting.size, maxPerTurn); i > 0; i--) setImmediate(this.#beginNext);
    }
    this.#openTurn();
  };

  #keepsAccepting(): boolean {
    const sinceMs = this.#acceptingSinceMs;
    const isTooLong =
      sinceMs !== undefined &&
      (this.#acceptedInARow >= accepting.connections || this.#clock.monotonicMs() - sinceMs >= accepting.ms);
    if (!this.#hasAccepted || isTooLong) {
      this.#acceptingSinceMs = undefined;
      this.#acceptedInARow = 0;
    }
    this.#hasAccepted = false;
    return this.#acceptingSinceMs !== undefined;
  }

  readonly #beginNext = (): void => {
    const next = this.#takeTime() ? this.#waiting.take() : undefined;
    if (next === undefined) return;
    this.#delayMs = this.#clock.monotonicMs() - next.arrivedMs;
    // A wait this long means that the process was frozen, and the caller may have succeeded elsewhere and written newer
    // values since.
    if (this.#delayMs > leastTurns * this.maxWaitMs) next.request.refuse();
    else next.request.begin();
  };

  #refuseOverdue(): void {
    const nowMs = this.#clock.monotonicMs();
    for (const { request } of this.#waiting.expire(this.#waitClockAt(nowMs), this.maxWaitMs)) {
      this.#refusedMs = nowMs;
      request.refuse();
    }
  }

  /** Returns the time by which waits are measured. This clock skips most of a long pause. */
  #waitClockAt(nowMs: number): number {
    this.#pausedMs += Math.max(0, nowMs - this.#checkedMs - this.maxWaitMs / leastTurns);
    this.#checkedMs = nowMs;
    return nowMs - this.#pausedMs;
  }
}

export function exposeOverload(registry: Registry, pacer: RequestPacer): void {
  exposeGauge(registry, {
    name: 'grapevine_overloaded',
    help: '1 if the process has refused a request in the last 10 s because it had no CPU time for it.',
    aggregator: 'max',
    samples: () => [[{}, Number(pacer.isOverloaded)]],
  });
}
