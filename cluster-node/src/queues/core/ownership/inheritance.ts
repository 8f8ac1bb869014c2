import type { LogPosition } from '../../../log/log-position.ts';
import { clockTolerance } from '../clock-tolerance.ts';
import type { Lease } from '../message.ts';
import type { Hold, UnknownLeases } from '../records/records.ts';

/** The leases that workers may still have from earlier owners of a slot. Times are monotonic. */
export class Inheritance {
  readonly #startedMs: number;
  readonly #unknown: UnknownLeases;

  /**
   * `startedMs`: when this node became the owner. `unknown`: the leases that earlier owners may not have written down.
   */
  constructor(startedMs: number, unknown: UnknownLeases = { messages: new Map(), leaseMs: 0 }) {
    this.#startedMs = startedMs;
    this.#unknown = unknown;
  }

  /** Returns the time by which an inherited lease of this length has ended. */
  endOf(leaseMs: number): number {
    return this.#startedMs + leaseMs * clockTolerance;
  }

  /** Returns the lease that a record describes, unless it has ended. */
  leaseOf(hold: Hold | undefined, nowMs: number): Lease | undefined {
    if (hold === undefined || nowMs >= this.endOf(hold.leaseMs)) return undefined;
    const { token, attempt, heldMs, leaseMs } = hold;
    return { token, attempt, sinceMs: this.#startedMs - heldMs, untilMs: this.endOf(leaseMs) };
  }

  /** Returns until when a worker may have a message although no record says so; undefined if no worker can. */
  unknownUntilMs({ origin, seq }: LogPosition, nowMs: number): number | undefined {
    const untilMs = this.endOf(this.#unknown.leaseMs);
    return nowMs < untilMs && seq < (this.#unknown.messages.get(origin) ?? 0) ? untilMs : undefined;
  }

  /** Returns what is left of the unknown leases, for the next owner. */
  remaining(nowMs: number): UnknownLeases | undefined {
    const leaseMs = this.endOf(this.#unknown.leaseMs) - nowMs;
    return leaseMs > 0 ? { messages: this.#unknown.messages, leaseMs } : undefined;
  }
}
