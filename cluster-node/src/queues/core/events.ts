import type { EntryDraft } from '../../log/entry-draft.ts';
import type { LogPosition } from '../../log/log-position.ts';
import type { ClockWindow } from '../../replication/core/commits/clock-window.ts';
import type { Endorsement } from '../../replication/core/gossip/peer-knowledge.ts';
import type { WriteKind } from '../../store/disk/reserve-shares.ts';
import type { JobResult } from './jobs/job-result.ts';
import type { JobQuery, JobState } from './jobs/job-states.ts';
import type { VoteRequest, VoteResponse } from './ownership/voter.ts';
import type { ConditionalPublish, Decided } from './plans/conditions.ts';
import type { StoredPlan } from './plans/plan.ts';
import type { GroupRules, PlacedRecord, QueueRecord, Token } from './records/records.ts';

/** A message that a worker gets. The worker has it for `leaseMs` from its request on, unless it extends the lease. */
export interface Delivery extends LogPosition {
  readonly token: Token;
  /** The number of this attempt, from 1. */
  readonly attempt: number;
  readonly leaseMs: number;
  /** The time of this run; undefined if the message is not repeated. */
  readonly runMs?: number;
}

/** Identifies a delivery to which a worker refers. */
export type Receipt = Pick<Delivery, 'origin' | 'seq' | 'token' | 'attempt' | 'runMs'>;

/** What a worker reports about a delivery. */
export type DeliveryOutcome =
  /** `result` is JSON. */
  | { readonly kind: 'done'; readonly result?: string | undefined }
  /** `delayMs` replaces the usual delay. With `isPostponed`, this attempt does not count. */
  | {
      readonly kind: 'retry';
      readonly reason: string;
      readonly delayMs?: number | undefined;
      readonly isPostponed?: boolean;
    }
  /** More attempts would be useless: the message moves to the dead-letter topic. */
  | { readonly kind: 'reject'; readonly reason: string }
  /** The worker has not started. Another worker gets the message immediately, and this attempt does not count. */
  | { readonly kind: 'release' }
  /**
   * The owner could not read the message, which is corrupted or in an archive that does not respond. This attempt does
   * not count either.
   */
  | { readonly kind: 'unreadable' }
  /** The message does not exist any more, or is not repeated any more. */
  | { readonly kind: 'gone' };

export interface Settlement {
  readonly receipt: Receipt;
  readonly outcome: DeliveryOutcome;
}

/**
 * - `settled`: the message is never delivered again, or, after `retry`, only as a new attempt.
 * - `late`: the worker no longer had the message. It may be delivered again.
 */
export type SettlementResult = 'settled' | 'late';

/** A message that moves to the dead-letter topic of its group. */
export interface DeadLetter extends LogPosition {
  readonly group: string;
  readonly reason: string;
  /** Failed attempts. */
  readonly attempts: number;
  /** The time of the run that failed; undefined if the message is not repeated. */
  readonly runMs?: number;
}

/** The inputs of the queues of a node. */
export type QueueEvent =
  /** The time `wakeAtMs` has come. Harmless at any other time. */
  | { readonly type: 'wake' }
  /** More entries are flushed on this node's disk. */
  | {
      readonly type: 'flushed';
      /** The logs that have grown, with their new sizes. */
      readonly sizes: readonly { readonly origin: string; readonly size: number }[];
      /** All records among the new entries. At the start of the process, all that are on disk. */
      readonly records: readonly PlacedRecord[];
      /**
       * All plans of conditional publishes among the new entries. At the start of the process, all that are on disk.
       */
      readonly plans?: readonly StoredPlan[];
      /** Topics of the new messages. */
      readonly topics: readonly string[];
      /**
       * The `write` and `append` effects whose entries are among the new entries, each with the size of this node's log
       * that includes them.
       */
      readonly written: readonly { readonly writeId: number; readonly size: number }[];
    }
  /** Another branch has replaced the end of a forked log, which may be shorter now. */
  | { readonly type: 'log-replaced'; readonly origin: string; readonly size: number }
  /** These messages were erased. */
  | { readonly type: 'erased'; readonly messages: readonly (LogPosition & { readonly topic: string })[] }
  /** The entries of a `write` or `append` effect were not written. */
  | { readonly type: 'write-failed'; readonly writeId: number }
  /** A voter has flushed this many entries of this node's own log. */
  | { readonly type: 'held'; readonly voter: string; readonly size: number }
  /** A voter has also said under whose ownership it has flushed this node's entries. */
  | { readonly type: 'endorsed'; readonly voter: string; readonly endorsement: Endorsement }
  | { readonly type: 'vote-request'; readonly from: string; readonly request: VoteRequest }
  | { readonly type: 'vote-response'; readonly from: string; readonly response: VoteResponse }
  /**
   * The voters that take part, including this node if it takes part. `owners`: the voters that should own slots; by
   * default, all available voters.
   */
  | { readonly type: 'nodes'; readonly available: readonly string[]; readonly owners?: readonly string[] }
  /** Whether this node may own slots; initially it may. While it may not, its slots pause. */
  | { readonly type: 'eligibility'; readonly mayDecide: boolean }
  /** The worker of a `lease` event does not wait any more. */
  | { readonly type: 'cancel'; readonly ticket: number; readonly group: string }
  | OwnerRequest;

/** An event that the owner of a slot responds to. The result of `publish-if` is a `decided` effect. */
export type OwnerRequest = GroupRequest | ({ readonly type: 'publish-if' } & ConditionalPublish);

/** An `OwnerRequest` that concerns a group. The response has the same ticket. */
export type GroupRequest = { readonly ticket: number; readonly group: string } & GroupOrder;

type GroupOrder =
  /** A worker wants up to `count` messages, and waits up to `timeoutMs` for the first message. */
  | {
      readonly type: 'lease';
      readonly count: number;
      readonly timeoutMs: number;
      /**
       * Ids of 16 hexadecimal digits, to which `abandon` can refer: one id for all messages, or one id per message if
       * several workers share the request. The request is refused if any of its ids is abandoned before the request has
       * got its messages.
       */
      readonly calls?: readonly string[] | undefined;
    }
  /**
   * The responses to the `lease` events with these call ids have reached no worker, and never will, so their messages
   * are released. The result is a `settled` effect.
   */
  | { readonly type: 'abandon'; readonly calls: readonly string[] }
  | { readonly type: 'settle'; readonly settlements: readonly Settlement[] }
  | { readonly type: 'extend'; readonly receipts: readonly Receipt[] }
  /** Workers report how far their jobs are, as JSON. Its result is `noted`. */
  | { readonly type: 'progress'; readonly reports: readonly { readonly receipt: Receipt; readonly progress: string }[] }
  /** Asks for the states of jobs. The result is a `jobs` effect. */
  | { readonly type: 'read-jobs'; readonly jobs: readonly JobQuery[] }
  /** Ends a job permanently, whether it waits or a worker has it. */
  | { readonly type: 'cancel-job'; readonly position: LogPosition }
  /** Like `lease`, for one job and without waiting. */
  | { readonly type: 'lease-job'; readonly position: LogPosition; readonly call?: string | undefined }
  /** Changes the rules that are given. A new group skips the messages that were published before `skipBeforeMs`. */
  | {
      readonly type: 'define';
      readonly rules: Partial<GroupRules>;
      readonly skipBeforeMs?: number | undefined;
      /** Whether the caller may make nodes refuse the messages of a topic. Default: of any topic. */
      readonly mayLimit?: (topic: string) => boolean;
    }
  /** Ends a group. A later `define` starts it as a new group. */
  | { readonly type: 'remove' }
  /**
   * Delivers again every message that was published at or after a wall-clock time, in addition to the messages that are
   * not settled.
   */
  | { readonly type: 'replay'; readonly fromMs: number }
  /** Retention is about to erase these messages, although the group has not settled them. */
  | { readonly type: 'expire'; readonly positions: readonly LogPosition[] };

/**
 * Why a request is refused.
 * - `not-owner`: the owner of the group is the node with the origin `owner`.
 * - `no-owner`: no owner is known, or it has not started yet.
 * - `no-quorum`: this node owns the group, but cannot reach a majority of the voters.
 * - `not-confirmed`: the result depends on earlier records that a majority of the voters does not have yet.
 * - `abandoned`: the sender of this call for messages has given it up.
 * - `different-topics`: the group exists with other topics, another filter or another order, which cannot change.
 * - `forbidden-limit`: `maxDepth` would refuse messages of a topic that the caller may not limit.
 * - `no-group`: the group was removed, or there is nothing to remove.
 * - `in-use`: a worker has the job.
 * - `too-many`: too many workers or conditional publishes are waiting.
 * - `store-failed`: the disk refused the records, or a dead letter could not be read. The worker still has the
 *   messages concerned, and can repeat its request.
 */
export type Refusal =
  | 'not-owner'
  | 'no-owner'
  | 'no-quorum'
  | 'not-confirmed'
  | 'abandoned'
  | 'different-topics'
  | 'forbidden-limit'
  | 'no-group'
  | 'in-use'
  | 'too-many'
  | 'store-failed';

/** What a node has to do for its queues. */
export type QueueEffect =
  /**
   * Write the records to this node's log, in the order of the effects. Copies of the dead letters come before the
   * records, so that no node has the records without the copies.
   */
  | {
      readonly type: 'write';
      readonly writeId: number;
      readonly records: readonly (QueueRecord | JobResult)[];
      readonly deadLetters: readonly DeadLetter[];
      /** Decides how much of the disk's reserved space the records may use: see `reserveShares`. */
      readonly kind: WriteKind;
    }
  /**
   * Like `write`, for a plan or its messages. The write has to fail if their clock values would be outside `window`.
   */
  | {
      readonly type: 'append';
      readonly writeId: number;
      readonly drafts: readonly EntryDraft[];
      readonly kind: WriteKind;
      readonly window: ClockWindow;
    }
  | ({ readonly type: 'decided' } & Decided)
  | { readonly type: 'ask'; readonly voters: readonly string[]; readonly request: VoteRequest }
  | { readonly type: 'respond'; readonly to: string; readonly response: VoteResponse }
  /** The result of a `lease` event; without deliveries if its time is up. */
  | { readonly type: 'leased'; readonly ticket: number; readonly deliveries: readonly Delivery[] }
  /** The result of a `settle` event, in the order of its settlements. */
  | { readonly type: 'settled'; readonly ticket: number; readonly results: readonly SettlementResult[] }
  /**
   * The result of an `extend` event: for each receipt the remaining time, or 0 if the worker no longer has the message.
   */
  | { readonly type: 'extended'; readonly ticket: number; readonly leaseMs: readonly number[] }
  | { readonly type: 'noted'; readonly ticket: number }
  | { readonly type: 'jobs'; readonly ticket: number; readonly states: readonly JobState[] }
  /**
   * The job of a `cancel-job` event is settled, by this event or before. `token` is set if a worker may still be
   * running the job, and is later than the token of that worker's delivery.
   */
  | { readonly type: 'job-cancelled'; readonly ticket: number; readonly token: Token | undefined }
  | { readonly type: 'defined'; readonly ticket: number }
  | { readonly type: 'removed'; readonly ticket: number }
  | { readonly type: 'replayed'; readonly ticket: number }
  /** The result of an `expire` event: how many messages became dead letters. */
  | { readonly type: 'expired'; readonly ticket: number; readonly count: number }
  | {
      readonly type: 'refused';
      readonly ticket: number;
      readonly why: Refusal;
      readonly owner: string | undefined;
    };
