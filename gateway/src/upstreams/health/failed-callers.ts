import { forgetMs } from '@grapevine/shared/resilience/track-record.ts';

/** Callers in memory, some hundred kilobytes. If more are failing, the failures are not those of one caller. */
const maxCallers = 1_024;

/**
 * The instances of an upstream at which each caller has failed since its last success. Its next request goes to another
 * one, and its failures count once at each. So a caller whose requests always fail says nothing about any instance.
 */
export class FailedCallers<Instance> {
  readonly #failures = new Map<string, Map<Instance, number>>();

  /** Returns the instances, with the times of the failures; undefined if there are none. */
  of(caller: string): ReadonlyMap<Instance, number> | undefined {
    return this.#failures.size === 0 ? undefined : this.#failures.get(caller);
  }

  succeeded(caller: string): void {
    if (this.#failures.size > 0) this.#failures.delete(caller);
  }

  /** Returns false if the failure only repeats one that the instance's record still has. */
  failed(caller: string, instance: Instance, nowMs: number): boolean {
    if (nowMs - (this.of(caller)?.get(instance) ?? -Infinity) <= forgetMs) return false;
    if (this.#failures.size >= maxCallers) this.#failures.clear();
    this.#failures.getOrInsertComputed(caller, () => new Map()).set(instance, nowMs);
    return true;
  }
}
