import { EventEmitter } from 'node:events';
import type { Ineligibility } from '@grapevine/shared/contracts/cluster/ineligibility.ts';
import { maxForwardMs } from '@grapevine/shared/log/hlc.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { Comparison } from '../reconciliation/comparison/comparison.ts';
import type { Members } from '../reconciliation/members/members.ts';
import type { DiskReserve } from '../store/disk/disk-reserve.ts';
import { type EligibilityFacts, whyIneligible } from './eligibility.ts';
import type { QueueFacts } from './queue-facts.ts';
import type { ReplicaDriver } from './replica-driver.ts';

/**
 * For how long a disk is still treated as full after it has free space again, in milliseconds. Retention frees a little
 * every second, and slots should not move back and forth as often.
 */
const reserveHoldMs = 5_000;
/**
 * How far this node's timestamps may be ahead of its wall clock, in milliseconds. Following the entries of other nodes
 * moves them ahead by up to `maxForwardMs`. The additional second allows for small corrections by NTP.
 */
const maxLeadMs = maxForwardMs + 1_000;

export interface LocalEligibilityParts {
  readonly driver: ReplicaDriver;
  /** Undefined if nodes do not call each other. */
  readonly cluster: { readonly members: Members; readonly comparison: Comparison } | undefined;
  readonly queues: QueueFacts;
  readonly reserve: DiskReserve;
  readonly clock: Clock;
}

/** Looks up the facts about a running node for `whyIneligible`. */
export class LocalEligibility implements EligibilityFacts {
  readonly members: Members | undefined;
  readonly comparison: Comparison | undefined;
  /**
   * `compared`: this node has heard from the other members, which may have changed its eligibility. `clocksDiffer`:
   * this node should ask the members for their times.
   */
  readonly events = new EventEmitter<{ compared: []; clocksDiffer: [] }>();
  readonly #driver: ReplicaDriver;
  readonly #parts: LocalEligibilityParts;
  #fullUntilMs = Number.NEGATIVE_INFINITY;

  constructor(parts: LocalEligibilityParts) {
    this.members = parts.cluster?.members;
    this.comparison = parts.cluster?.comparison;
    this.#driver = parts.driver;
    this.#parts = parts;
  }

  whyIneligible(duty: 'accept' | 'own'): Ineligibility | undefined {
    if (this.outOfService === undefined) this.members?.reviewStart(duty);
    if (duty === 'own') this.#reviewReserve();
    return whyIneligible(duty, this);
  }

  get outOfService(): string | undefined {
    return this.#driver.rejectionReason();
  }

  get diskTrouble(): string | undefined {
    return this.#driver.diskTrouble;
  }

  get isSlow(): boolean {
    return this.#parts.queues.isSlow();
  }

  get isAtReserve(): boolean {
    return this.#parts.clock.monotonicMs() < this.#fullUntilMs;
  }

  get timestampsAheadMs(): number {
    return this.#driver.replica.lastTimestampMs - this.#parts.clock.wallMs() - maxLeadMs;
  }

  #reviewReserve(): void {
    const { reserve, clock } = this.#parts;
    if (reserve.roomBytes === 0) this.#fullUntilMs = clock.monotonicMs() + reserveHoldMs;
  }
}
