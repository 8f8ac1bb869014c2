import type { MessageFilter } from '@grapevine/shared/contracts/messages/message-filter.ts';
import type { Vector } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import type { CurrentSettings } from '@grapevine/shared/contracts/queues/group-settings.ts';
import type { LogPosition } from '../../../log/log-position.ts';
import type { Range } from '../collections/range-set.ts';

/** A process claims the groups of a slot. Of all claims for a slot, only the highest counts: see `compareClaims`. */
export interface Claim {
  readonly slot: number;
  /** One more than the epoch of the highest claim that its writer knew. */
  readonly epoch: number;
  readonly origin: string;
  /**
   * The boot epoch of the process. The next process of the same node has to claim again, because leases are in memory.
   */
  readonly boot: number;
}

/** Identifies a delivery. Later deliveries of a group have higher tokens, so a resource can refuse earlier workers. */
export interface Token {
  /** The epoch of the claim under which the message was delivered. */
  readonly epoch: number;
  /** Grows with each delivery, result and change of that owner, in all its groups. */
  readonly counter: number;
}

/** The settings that have the same name and form in the rules as in the APIs. */
type PlainRules = Omit<
  CurrentSettings,
  'topics' | 'filter' | 'ordered' | 'orderAcrossAuthors' | 'keepResults' | 'paused'
>;

/** How a group delivers. `group-settings.ts` describes the settings that are not listed here. */
export interface GroupRules extends Readonly<PlainRules> {
  /** Empty if the group was removed. */
  readonly topics: readonly string[];
  /** Other messages of the topics are settled without a worker. In the form of `normalFilter`. */
  readonly filter?: MessageFilter | undefined;
  /** Whether messages with the same key are delivered in order, one at a time. */
  readonly isOrdered: boolean;
  /**
   * Whether keys are compared without their authors, so that `~ada~A1` and `~bob~A1` are the same key. Only with
   * `isOrdered`.
   */
  readonly isOrderedAcrossAuthors?: boolean | undefined;
  /** Whether the results of all jobs are kept, even of jobs that do not ask for that. */
  readonly keepsResults?: boolean | undefined;
  /** Whether messages stay where they are until the group continues. */
  readonly isPaused: boolean;
}

/** A message that failed, or that is repeated. */
export interface Failure extends LogPosition {
  /** The run that failed: its wall-clock time. 0 if the message was delivered immediately. */
  readonly runMs: number;
  /** Failed attempts so far. */
  readonly attempts: number;
  /** Wall-clock time of the next attempt. */
  readonly retryAtMs: number;
  readonly reason: string;
}

/**
 * A lease that the next owner has to respect. It contains durations, because the clocks of two nodes can differ by more
 * than a lease lasts.
 */
export interface Hold extends LogPosition {
  readonly token: Token;
  /** The run, as in `Failure`. */
  readonly runMs: number;
  /** The number of this attempt, from 1. */
  readonly attempt: number;
  /** For how long the worker had the message when this was written. */
  readonly heldMs: number;
  /** How long the lease still lasted then; 0 if the worker has released the message. */
  readonly leaseMs: number;
}

/** One delivery of a message. */
export interface Delivered extends LogPosition {
  readonly token: Token;
}

/**
 * Announces that an owner is about to change a group, or, with `hasEnded`, that a majority of the voters has all
 * records of the change. See `ChangeWriter`.
 */
export interface ChangeMark {
  readonly kind: 'change';
  readonly group: string;
  readonly token: Token;
  readonly hasEnded: boolean;
}

/** Leases that a crashed owner may have granted without writing them down. */
export interface UnknownLeases {
  /** Any message that this vector covers may have such a lease. */
  readonly messages: Vector;
  /** How long these leases could still last when this was written. */
  readonly leaseMs: number;
}

/**
 * The owner has stopped, so `to` need not wait until the owner's right has lapsed. All leases are written down, except
 * `unknown`.
 */
export interface Release {
  readonly kind: 'release';
  readonly to: Claim;
  readonly unknown?: UnknownLeases;
}

/**
 * Ranges of one log, for example the ranges in which every message of the group is settled. They also cover entries
 * that do not concern the group.
 */
export interface LogRanges {
  readonly origin: string;
  readonly ranges: readonly Range[];
}

/** Records about single messages name the last replay that their writer knew; `noReplay` if there was none. */
export const noReplay: Token = { epoch: 0, counter: 0 };

/** A record about one group. */
export type GroupRecord =
  | { readonly kind: 'define'; readonly group: string; readonly token: Token; readonly rules: GroupRules }
  | {
      readonly kind: 'settle';
      readonly group: string;
      readonly replay: Token;
      readonly settled: readonly LogRanges[];
    }
  /** The jobs in these ranges were themselves settled, and not merely covered by a settlement: see `JobCopies`. */
  | { readonly kind: 'finish'; readonly group: string; readonly finished: readonly LogRanges[] }
  | { readonly kind: 'retry'; readonly group: string; readonly replay: Token; readonly failures: readonly Failure[] }
  | { readonly kind: 'hold'; readonly group: string; readonly replay: Token; readonly holds: readonly Hold[] }
  /**
   * The call of a BFF that asked for these deliveries, so that the next owner can take them back if the response was
   * lost.
   */
  | { readonly kind: 'call'; readonly group: string; readonly call: string; readonly deliveries: readonly Delivered[] }
  /**
   * Everything in `positions` has to be settled again. Only settlements that name this replay or a later replay settle
   * these messages.
   */
  | { readonly kind: 'replay'; readonly group: string; readonly token: Token; readonly positions: readonly LogRanges[] }
  /**
   * A majority of the voters has a summary of the group's records that `replaces` covers, so those records are
   * obsolete.
   */
  | { readonly kind: 'checkpoint'; readonly group: string; readonly replaces: Vector };

/** A conditional publish that has got `KEY_CHANGED`. Both members are digests in hex, so no text of a user is kept. */
export interface RefusedCall {
  readonly author: string;
  /** A digest of the author, the idempotency key, the topic, the key and the condition. */
  readonly call: string;
}

/** No attempt of these calls may be stored. `atMs` is the time that most members showed when they were refused. */
export interface RefusalsRecord {
  readonly kind: 'refusals';
  readonly atMs: number;
  readonly refused: readonly RefusedCall[];
}

/** The entries of the internal topic. Nodes reach the same state in whatever order they receive them. */
export type QueueRecord =
  | { readonly kind: 'claim'; readonly claim: Claim }
  /** Every lease in an ordered group that was granted under this claim is written down or has ended. */
  | { readonly kind: 'accounted'; readonly claim: Claim }
  | Release
  | ChangeMark
  | RefusalsRecord
  | GroupRecord;

/** A record and its position. */
export interface PlacedRecord extends LogPosition {
  readonly record: QueueRecord;
}

/** Positive when `a` is higher. */
export function compareClaims(a: Claim, b: Claim): number {
  if (a.epoch !== b.epoch) return a.epoch - b.epoch;
  if (a.origin !== b.origin) return a.origin < b.origin ? -1 : 1;
  return a.boot - b.boot;
}

/** Positive when `a` is later. */
export function compareTokens(a: Token, b: Token): number {
  return a.epoch - b.epoch || a.counter - b.counter;
}
