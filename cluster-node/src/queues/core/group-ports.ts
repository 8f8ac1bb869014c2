import type { Random } from '@grapevine/shared/ports/random.ts';
import type { LogPosition } from '../../log/log-position.ts';
import type { WriteKind } from '../../store/disk/reserve-shares.ts';
import type { PositionMap } from './collections/position-map.ts';
import type { DeliveryRates } from './delivery/delivery-rates.ts';
import type { Effects } from './effects.ts';
import type { DeadLetter } from './events.ts';
import type { JobResult, ResultPorts } from './jobs/job-result.ts';
import type { MessageReader } from './message.ts';
import type { Confirmed } from './ownership/confirmations.ts';
import type { Inheritance } from './ownership/inheritance.ts';
import type { GroupRecord } from './records/records.ts';

export interface LeaseOptions {
  /** How long a worker has a message without an extension, in milliseconds, unless its group says otherwise. */
  readonly leaseMs: number;
  /** The longest time for which a worker can have a message with extensions. */
  readonly maxLeaseMs: number;
  /** The delay after the first failed attempt. Each additional failure doubles the delay. */
  readonly retryMs: number;
}

/** What the queue of a group gets from the owner of its slot. */
export interface GroupPorts extends ResultPorts {
  readonly options: LeaseOptions;
  readonly reader: MessageReader;
  readonly random: Random;
  readonly effects: Effects;
  /** The epoch of this owner's claim. */
  readonly epoch: number;
  readonly inherited: Inheritance;
  /** Monotonic time at which this owner first read each corrupted message. */
  readonly corruptionFoundMs: PositionMap<number>;
  readonly rates: DeliveryRates;
  /** Whether a message was erased, or is repeated but has no runs from `runMs` on. Reads from the disk. */
  readonly isGone: (position: LogPosition, runMs: number) => boolean;
  /**
   * Whether a dead letter of the message can be written in this step. False while the message is corrupted, or its body
   * has to be fetched from the archive.
   */
  readonly canCopy: (position: LogPosition) => boolean;
  /** Whether this node has every message that a majority had when a message was published: see `MajoritySync`. */
  readonly hasPredecessorsOf: (position: LogPosition) => boolean;
  /** Whether a replay of the group is being written. */
  readonly isReplaying: () => boolean;
  /**
   * Writes records and dead letters, and calls `confirmed` with the outcome. `kind` decides how much of the disk's
   * reserved space the write may use. By default, `writeKindOf` derives it from the records.
   */
  readonly write: (
    records: readonly (GroupRecord | JobResult)[],
    deadLetters: readonly DeadLetter[],
    confirmed: Confirmed,
    kind?: WriteKind,
  ) => void;
}
