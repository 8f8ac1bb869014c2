import { forgetMs } from '@grapevine/shared/resilience/track-record.ts';

/**
 * The most callers in memory, which take some hundred kilobytes. If more callers are failing, the failures are not
 * caused by one caller.
 */
const maxCallers = 1_024;

/**
 * The instances of an upstream at which each caller has recently failed, with no success since. The caller's next
 * request goes to another instance, and its failures count only once per instance. So a caller whose requests always
 * fail says nothing about any instance.
 */
export class FailedCallers<Instance extends object> {
  /** The times of the failures. The maps are weak, because discovery replaces instances without end. */
  readonly #failures = new Map<string, WeakMap<Instance, number>>();

  hasFailed(caller: string, instance: Instance, nowMs: number): boolean {
    return this.#failures.size > 0 && nowMs - (this.#failures.get(caller)?.get(instance) ?? -Infinity) <= forgetMs;
  }

  succeeded(caller: string): void {
    if (this.#failures.size > 0) this.#failures.delete(caller);
  }

  failed(caller: string, instance: Instance, nowMs: number): void {
    if (this.#failures.size >= maxCallers) this.#failures.clear();
    this.#failures.getOrInsertComputed(caller, () => new WeakMap()).set(instance, nowMs);
  }

  /** Lets the failures of all callers count again at this instance. */
  forget(instance: Instance): void {
    for (const failures of this.#failures.values()) failures.delete(instance);
  }
}
