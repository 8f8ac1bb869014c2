import type { LogPosition } from '../../../log/log-position.ts';

/** Why an unsettled message is not delivered now. Times are wall-clock times. */
export type WaitingReason =
  /** The message is due, and the next worker that asks gets it. */
  | { readonly kind: 'no-worker' }
  | { readonly kind: 'in-flight'; readonly untilMs: number; readonly progress?: string }
  /** The message's outcome is being written to the log. */
  | { readonly kind: 'recording' }
  | { readonly kind: 'retry'; readonly atMs: number }
  | { readonly kind: 'scheduled'; readonly atMs: number }
  /** An earlier message with the same key is not settled. */
  | { readonly kind: 'key'; readonly behind: LogPosition }
  /** A worker of the previous owner may still have a message with the same key. */
  | { readonly kind: 'previous-owner'; readonly untilMs: number }
  /** An earlier message is corrupted, and may have the same key. */
  | { readonly kind: 'repair'; readonly untilMs: number }
  /** Workers have as many messages as a group can have in flight. */
  | { readonly kind: 'in-flight-limit' }
  /** Workers have got as many messages as the rate limit of the group allows. */
  | { readonly kind: 'rate-limit'; readonly untilMs: number }
  /** The group is paused. */
  | { readonly kind: 'paused' }
  /** So many messages come before this message that the owner has not read it into memory yet. */
  | { readonly kind: 'backlog' };
