import type { DeliveryOutcome, Receipt, Settlement } from '../events.ts';
import { compareTokens } from '../records/records.ts';

/** The most settlements that are remembered: enough for all responses that can be lost when a connection breaks. */
const most = 1_000;

/**
 * The last confirmed settlements. A worker that did not get the response sends its settlement again, and then has to
 * get the result `settled`, not `late`.
 */
export class RecentSettlements {
  /** A ring buffer. Every job is added and hardly any job is looked up, so a map would cost more than it saves. */
  readonly #settled: { readonly receipt: Receipt; readonly kind: DeliveryOutcome['kind'] }[] = [];
  #next = 0;

  add(settlements: readonly Settlement[]): void {
    for (const { receipt, outcome } of settlements) {
      // Only the kind is kept, because the outcome itself can have a result of 64 KiB.
      this.#settled[this.#next] = { receipt, kind: outcome.kind };
      this.#next = (this.#next + 1) % most;
    }
  }

  /** Whether this delivery was settled with the same kind of outcome. */
  has({ receipt: { origin, seq, token }, outcome }: Settlement): boolean {
    return this.#settled.some(
      ({ receipt, kind }) =>
        receipt.seq === seq &&
        receipt.origin === origin &&
        compareTokens(receipt.token, token) === 0 &&
        outcome.kind === kind,
    );
  }
}
