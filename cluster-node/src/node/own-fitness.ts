import { EventEmitter } from 'node:events';
import type { Unfitness } from '@grapevine/shared/contracts/cluster/unfitness.ts';
import { maxForwardMs } from '@grapevine/shared/log/hlc.ts';
import type { Comparison } from '../reconciliation/comparison/comparison.ts';
import type { Members } from '../reconciliation/members/members.ts';
import { type FitnessFacts, whyUnfit } from './fitness.ts';
import type { ReplicaDriver, ReplicaDriverParts } from './replica-driver.ts';

const stallReason = 'It copies no messages of other nodes until there is free space.';
/**
 * For how long a disk counts as full after it has room again, in milliseconds. Retention frees a little every second,
 * and slots should not move back and forth as often.
 */
const reserveHoldMs = 5_000;
/** A clock that follows those of others stays within `maxForwardMs`. The rest allows for small corrections by NTP. */
const maxLeadMs = maxForwardMs + 1_000;

/** Looks up the facts about a running node for `whyUnfit`. */
export class OwnFitness implements FitnessFacts {
  /** These two are set once they exist, unless nodes do not call each other. */
  members: Members | undefined;
  comparison: Comparison | undefined;
  progress: FitnessFacts['progress'];
  /**
   * `compared`: this node has heard from the other members, which may have changed its fitness. `clocksDiffer`: it
   * should ask them for their times.
   */
  readonly events = new EventEmitter<{ compared: []; clocksDiffer: [] }>();
  readonly #driver: ReplicaDriver;
  readonly #parts: Pick<ReplicaDriverParts, 'disk' | 'reserve' | 'clock'>;
  #fullUntilMs = Number.NEGATIVE_INFINITY;

  constructor(driver: ReplicaDriver, parts: Pick<ReplicaDriverParts, 'disk' | 'reserve' | 'clock'>) {
    this.#driver = driver;
    this.#parts = parts;
  }

  whyUnfit(duty: 'accept' | 'own'): Unfitness | undefined {
    if (this.outOfService === undefined) this.members?.reviewStart(duty);
    if (duty === 'own') this.#reviewReserve();
    return whyUnfit(duty, this);
  }

  get outOfService(): string | undefined {
    return this.#driver.rejectionReason();
  }

  get diskTrouble(): string | undefined {
    const stall = this.#driver.stalledMs === undefined ? undefined : stallReason;
    return this.#parts.disk?.refusal?.message ?? this.#driver.replica.trouble ?? stall;
  }

  get isAtReserve(): boolean {
    return this.#parts.clock.monotonicMs() < this.#fullUntilMs;
  }

  get datesAheadMs(): number {
    return this.#driver.replica.lastDateMs - this.#parts.clock.wallMs() - maxLeadMs;
  }

  #reviewReserve(): void {
    const { reserve, clock } = this.#parts;
    if (reserve?.roomBytes === 0) this.#fullUntilMs = clock.monotonicMs() + reserveHoldMs;
  }
}
