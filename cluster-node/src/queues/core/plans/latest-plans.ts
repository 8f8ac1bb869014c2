import { ceilingOf, compareRanks, type PlanRank, type StoredPlan } from './plan.ts';

/**
 * Tracks the latest `Plan` of conditional publishes for each slot, among the plans on this node's disk. Nodes reach the
 * same state in whatever order they receive the plans.
 */
export class LatestPlans {
  readonly #latest = new Map<number, StoredPlan>();
  readonly #renewals = new Map<number, StoredPlan>();
  /** By slot, the latest plan of which this node knows that a majority of the voters has it. */
  readonly #confirmed = new Map<number, PlanRank>();

  apply(plans: readonly StoredPlan[]): void {
    for (const plan of plans) {
      const { slot, epoch, number } = plan;
      const ofKind = plan.role === 'renewal' ? this.#renewals : this.#latest;
      const latest = ofKind.get(slot);
      if (latest === undefined || isLater(plan, latest)) ofKind.set(slot, plan);
      const previous = { epoch, number: number - 1 };
      const confirmed = this.#confirmed.get(slot);
      if (number > 1 && (confirmed === undefined || compareRanks(previous, confirmed) > 0))
        this.#confirmed.set(slot, previous);
    }
  }

  /** Returns the latest plan of a slot, which replaces all its earlier plans. */
  of(slot: number): StoredPlan | undefined {
    return this.#latest.get(slot);
  }

  /** The plan or the renewal that ends the time in which the messages of a slot's latest plan can be appended. */
  limitOf(slot: number): StoredPlan | undefined {
    const plan = this.of(slot);
    const renewal = this.#renewals.get(slot);
    if (plan?.role !== 'renewable') return plan;
    if (renewal === undefined || compareRanks(renewal, plan) !== 0) return { ...plan, validMs: 0 };
    return ceilingOf(renewal) < ceilingOf(plan) ? renewal : plan;
  }

  /** Whether every later owner has a later plan, so that this plan can be erased. */
  isObsolete(plan: StoredPlan): boolean {
    const confirmed = this.#confirmed.get(plan.slot);
    return confirmed !== undefined && compareRanks(plan, confirmed) < 0;
  }
}

/** Plans of the same rank are in one log, where clock values ascend. The clocks of different owners do not count. */
function isLater(a: StoredPlan, b: StoredPlan): boolean {
  const order = compareRanks(a, b);
  return order === 0 ? a.hlc > b.hlc : order > 0;
}
