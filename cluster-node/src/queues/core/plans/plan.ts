import { hlcMs, packHlc } from '@grapevine/shared/log/hlc.ts';
import type { EntryDraft } from '../../../log/entry-draft.ts';

/** Orders the plans of a slot. */
export interface PlanRank {
  /** The epoch of the claim under which the plan was written. */
  readonly epoch: number;
  /**
   * From 1. An owner uses the next number only after a majority of the voters has confirmed a plan with this number.
   */
  readonly number: number;
}

/**
 * The conditional publishes that the owner of a slot has accepted in one round, and is about to append. If that owner
 * fails, the next owner appends the messages. A plan without messages says that the messages of all earlier plans are
 * complete.
 */
export interface Plan extends PlanRank {
  readonly slot: number;
  /** How long after the plan its messages can be appended, in milliseconds of clock values. */
  readonly validMs: number;
  readonly messages: readonly EntryDraft[];
  /**
   * - `renewable`: the messages are appended only after a renewal. So a later owner need not wait for `validMs`, which
   *   can be long, because the plan may be large and the network slow.
   * - `renewal`: not a separate plan. A renewal lets the messages of the plan with its rank be appended within the
   *   renewal's `validMs`.
   */
  readonly role?: 'renewable' | 'renewal';
}

/** A plan in a log. */
export interface StoredPlan extends Plan {
  readonly hlc: bigint;
}

/**
 * The shortest `validMs`. Confirming a plan usually takes far less, and a takeover moves the clocks ahead by up to this
 * much.
 */
export const usualValidMs = 5_000;
/** The longest `validMs`: enough for a full plan that has 30 kbit/s to itself. */
const maxValidMs = 300_000;

/**
 * Returns the `validMs` for repeating a plan whose last attempt has failed after `tookMs`. With a fixed time, a large
 * plan on a slow network would always be confirmed too late, and block its slot forever.
 */
export function validMsAfter(tookMs: number): number {
  return Math.min(maxValidMs, Math.max(usualValidMs, Math.ceil(2 * tookMs)));
}

/** The clock value at which a plan or a renewal ends. */
export function ceilingOf({ hlc, validMs }: StoredPlan): bigint {
  return packHlc(hlcMs(hlc) + validMs, 0);
}

/** Positive when `a` is later. */
export function compareRanks(a: PlanRank, b: PlanRank): number {
  return a.epoch - b.epoch || a.number - b.number;
}
