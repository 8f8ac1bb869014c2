import { clockTolerance } from '../clock-tolerance.ts';
import type { GroupState } from '../groups/group-state.ts';

/**
 * A new owner does not know how much of a rate limit the previous owner has used, so it delivers nothing for one
 * period, unless the period is longer than this many milliseconds. A longer break would do more harm than one period
 * with too many jobs.
 */
const maxAwaitedPeriodMs = 60_000;

/** The recent deliveries of a group. */
interface Window {
  /** Monotonic time of each delivery, oldest first. */
  times: number[];
  /** The index in `times` of the oldest delivery that still counts towards the limit. */
  first: number;
}

/**
 * Applies the rate limits of the groups in a slot, for as long as one node owns the slot. A delivery counts for one
 * period, so no time window of that length has too many deliveries. Times are monotonic.
 */
export class DeliveryRates {
  readonly #startedMs: number;
  /** The groups that had a limit under the previous owner, which may have used the whole limit. */
  readonly #inherited: ReadonlySet<GroupState>;
  /** The window of each group that has a rate limit. */
  readonly #windows = new Map<GroupState, Window>();

  constructor(groups: Iterable<GroupState>, startedMs: number) {
    this.#startedMs = startedMs;
    this.#inherited = new Set(Iterator.from(groups).filter(({ rules }) => rules.rateLimit !== undefined));
  }

  /** Returns how many messages the group may deliver now. */
  room(group: GroupState, nowMs: number): number {
    const { rateLimit } = group.rules;
    if (rateLimit === undefined) return Number.POSITIVE_INFINITY;
    if (nowMs < this.#beginsAtMs(group, rateLimit.perMs)) return 0;
    const window = this.#windows.get(group);
    if (window === undefined) return rateLimit.jobs;
    while ((window.times[window.first] ?? Number.POSITIVE_INFINITY) + rateLimit.perMs <= nowMs) window.first++;
    return Math.max(0, rateLimit.jobs - (window.times.length - window.first));
  }

  /** Returns the time from which the group may deliver again, or undefined if it may now. */
  waitsUntilMs(group: GroupState, nowMs: number): number | undefined {
    const { rateLimit } = group.rules;
    if (rateLimit === undefined || this.room(group, nowMs) > 0) return undefined;
    const deliveredMs = this.#windows.get(group)?.times.at(-rateLimit.jobs) ?? Number.NEGATIVE_INFINITY;
    return Math.max(this.#beginsAtMs(group, rateLimit.perMs), deliveredMs + rateLimit.perMs);
  }

  delivered(group: GroupState, count: number, nowMs: number): void {
    if (group.rules.rateLimit === undefined) {
      this.#windows.delete(group);
      return;
    }
    const window = this.#windows.getOrInsert(group, { times: [], first: 0 });
    // Old times are removed when they are the majority, which keeps the amortized cost per delivery constant.
    if (window.first > window.times.length / 2) {
      window.times = window.times.slice(window.first);
      window.first = 0;
    }
    for (let i = 0; i < count; i++) window.times.push(nowMs);
  }

  #beginsAtMs(group: GroupState, perMs: number): number {
    const waits = this.#inherited.has(group) && perMs <= maxAwaitedPeriodMs;
    return waits ? this.#startedMs + perMs * clockTolerance : Number.NEGATIVE_INFINITY;
  }
}
