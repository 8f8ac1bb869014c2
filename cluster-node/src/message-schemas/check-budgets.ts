import { isEndUser } from '@grapevine/shared/end-users/end-user.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Identity } from '@grapevine/shared/identity/identity.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import { LRUCache } from 'lru-cache';

/** Steps of a check that are free, because the quotas for bytes cover them. Further steps are *costly*. */
const freeSteps = { once: 1_000, perCharacter: 8 } as const;
/** Costly steps that an end user may cause per second. They take about a tenth of a node's time. */
const stepsPerSecond = 2_000_000;
/** An end user may use the steps of this many milliseconds at once. */
const burstMs = 1_000;
/** Principals whose steps are remembered. To displace a principal, that many others need costly checks. */
const maxPrincipals = 10_000;

/**
 * Limits how much time each end user's checks against schemas take. Quotas count bytes, but a body can take ten times
 * as long as an ordinary body of its size.
 *
 * Services are never refused. The bridge and redrives send a refused batch again to find its invalid message, and
 * would use up the budget in every attempt.
 */
export class CheckBudgets {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  /** The monotonic time at which each principal's costly steps are paid for. */
  readonly #paidAtMs = new LRUCache<string, number>({ max: maxPrincipals });

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
  }

  /** `length` is that of the body as it was sent. */
  charge(principal: string, steps: number, length: number): void {
    const costlySteps = steps - freeSteps.once - freeSteps.perCharacter * length;
    if (costlySteps <= 0) return;
    const fromMs = Math.max(this.#clock.monotonicMs(), this.#paidAtMs.get(principal) ?? Number.NEGATIVE_INFINITY);
    this.#paidAtMs.set(principal, fromMs + (1_000 * costlySteps) / stepsPerSecond);
  }

  /**
   * Throws `RATE_LIMITED` while an end user is beyond the budget. Call it only before a request, and not between its
   * messages: otherwise a costly batch could never be stored.
   */
  require(identity: Identity): void {
    const paidAtMs = this.#paidAtMs.get(identity.subject);
    if (paidAtMs === undefined || !isEndUser(identity)) return;
    const waitMs = paidAtMs - burstMs - this.#clock.monotonicMs();
    if (waitMs <= 0) return;
    const detail = 'The earlier messages of this user took too long to check against their schemas.';
    throw new GrapevineError('RATE_LIMITED', detail, { retryAfterSeconds: Math.ceil(waitMs / 1_000) });
  }
}
