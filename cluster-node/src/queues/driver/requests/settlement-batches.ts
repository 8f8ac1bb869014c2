import { limits } from '@grapevine/shared/contracts/limits.ts';
import type { Settlement, SettlementResult } from '../../core/events.ts';

/** Returns the results in the order of the settlements. */
type Settle = (group: string, settlements: readonly Settlement[]) => Promise<readonly SettlementResult[]>;

interface Batch {
  readonly settlements: Settlement[];
  readonly results: Promise<readonly SettlementResult[]>;
}

/**
 * Settles the jobs of several workers together if their requests arrived in one batch, even requests of different
 * callers, which `respondToEach` serves separately. The settlements then share one record in the log, and a record
 * costs more than a settlement in it. This delays no request.
 */
export class SettlementBatches {
  readonly #settle: Settle;
  /** The open batch of each group. It is settled as soon as the running code has ended. */
  readonly #open = new Map<string, Batch>();

  constructor(settle: Settle) {
    this.#settle = settle;
  }

  async settle(group: string, settlements: readonly Settlement[]): Promise<SettlementResult[]> {
    const open = this.#open.get(group);
    // A record has space for the settlements of the longest request.
    const hasRoom = open !== undefined && open.settlements.length + settlements.length <= limits.leasedJobs;
    const batch = hasRoom ? open : this.#begin(group);
    const from = batch.settlements.length;
    batch.settlements.push(...settlements);
    return (await batch.results).slice(from, from + settlements.length);
  }

  #begin(group: string): Batch {
    const settlements: Settlement[] = [];
    const results = Promise.resolve().then(() => {
      if (this.#open.get(group) === batch) this.#open.delete(group);
      return this.#settle(group, settlements);
    });
    const batch = { settlements, results };
    this.#open.set(group, batch);
    return batch;
  }
}
