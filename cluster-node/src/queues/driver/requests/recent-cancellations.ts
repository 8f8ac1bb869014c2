import { EventEmitter, once } from 'node:events';
import { limits } from '@grapevine/shared/contracts/limits.ts';
import type { Cancellation } from '@grapevine/shared/contracts/queues/job-control-api.ts';
import { agingBy, type Clock } from '@grapevine/shared/ports/clock.ts';
import { LRUCache } from 'lru-cache';

/**
 * The most groups whose cancellations are kept. Workers of additional groups notice a cancellation when they next
 * extend their lease.
 */
const maxGroups = 1_000;
/**
 * How long a cancellation is kept, in milliseconds. Workers begin to ask within a second of getting a job, and need
 * some seconds more if they have to reconnect.
 */
const keepMs = 30_000;

/** The last cancellations of jobs that workers may have, for the workers that wait for them. */
export class RecentCancellations {
  readonly #byGroup: LRUCache<string, readonly Cancellation[]>;
  readonly #clock: Clock;
  readonly #added = new EventEmitter().setMaxListeners(0);

  constructor(clock: Clock) {
    this.#byGroup = new LRUCache({ max: maxGroups, ttl: keepMs, ...agingBy(clock) });
    this.#clock = clock;
  }

  /** Call this in the order of the tokens. */
  add(group: string, cancellation: Cancellation): void {
    this.#byGroup.set(group, [...(this.#byGroup.get(group) ?? []), cancellation].slice(-limits.inFlight));
    this.#added.emit(eventOf(group));
  }

  /**
   * Returns the cancellations with a higher token than `after`. If there are none, waits for a cancellation for
   * `waitMs`, or until a signal is aborted.
   */
  async after(group: string, after: bigint, waitMs: number, signals: readonly AbortSignal[]): Promise<Cancellation[]> {
    const find = () => (this.#byGroup.get(group) ?? []).filter(({ fencingToken }) => BigInt(fencingToken) > after);
    if (find().length > 0) return find();
    const timeout = new AbortController();
    const timer = this.#clock.setTimer(() => timeout.abort(), waitMs);
    const signal = AbortSignal.any([timeout.signal, ...signals]);
    await once(this.#added, eventOf(group), { signal }).catch(() => undefined);
    timer.close();
    return find();
  }
}

/** The name has a prefix, because a group can be called `error`, which is special to `EventEmitter`. */
function eventOf(group: string): string {
  return `group ${group}`;
}
