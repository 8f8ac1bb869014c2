import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import { LRUCache } from 'lru-cache';

/** Excess steps that a principal may cause per second. They take about a tenth of a node's time. */
const stepsPerSecond = 2_000_000;
/** A principal may use the steps of this many milliseconds at once. */
const burstMs = 1_000;
/** Principals whose debts are remembered. A node cannot even check the bodies of that many before the debts are paid. */
const maxPrincipals = 10_000;

/**
 * Limits how much time each principal's checks against schemas take. Quotas count bytes, but a body can take ten times
 * as long as an ordinary body of its size. Only the steps beyond those of an ordinary body count.
 */
export class CheckBudgets {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  /** The monotonic time at which each principal's steps are paid for. */
  readonly #paidAtMs = new LRUCache<string, number>({ max: maxPrincipals });

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
  }

  charge(principal: string, excessSteps: number): void {
    const fromMs = Math.max(this.#clock.monotonicMs(), this.#paidAtMs.get(principal) ?? Number.NEGATIVE_INFINITY);
    this.#paidAtMs.set(principal, fromMs + (1_000 * excessSteps) / stepsPerSecond);
  }

  /**
   * Throws `RATE_LIMITED` while the principal is in debt. Call it only before a request, and not between its messages:
   * otherwise a costly batch could never be stored.
   */
  require(principal: string): void {
    const paidAtMs = this.#paidAtMs.get(principal);
    if (paidAtMs === undefined) return;
    const waitMs = paidAtMs - burstMs - this.#clock.monotonicMs();
    if (waitMs <= 0) return;
    const detail = 'The messages of this principal take too long to check against their schemas. Send shorter texts.';
    throw new GrapevineError('RATE_LIMITED', detail, { retryAfterSeconds: Math.ceil(waitMs / 1_000) });
  }
}
