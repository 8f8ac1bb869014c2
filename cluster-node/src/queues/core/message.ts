import type { MessageFilter } from '@grapevine/shared/contracts/messages/message-filter.ts';
import type { Vector } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import type { Repetition } from '@grapevine/shared/contracts/queues/repetition.ts';
import type { LogPosition } from '../../log/log-position.ts';
import type { LogRanges, Token } from './records/records.ts';

/** The priority of a job. Lower numbers are delivered first, and 1 is the default. */
export type Priority = 0 | 1 | 2;

/** What the queue needs to know of a stored message. Its body stays on disk. */
export interface MessagePosition extends LogPosition {
  /** Its position in topic order. */
  readonly hlc: bigint;
  readonly key: string | undefined;
  readonly priority: Priority;
  /** Wall-clock time before which it is not delivered; 0 for none. */
  readonly deliverAtMs: number;
  /** Only this group delivers the message; undefined for all. */
  readonly onlyGroup?: string | undefined;
  /** The filter of the group skips the message. */
  readonly isSkipped?: boolean;
  /** Whether the message asks for its result. */
  readonly keepsResult?: boolean;
  /**
   * The message is delivered again at these times, each time until it is settled. `deliverAtMs` is the first of these
   * times.
   */
  readonly repetition?: Repetition | undefined;
  /**
   * The first entry after the group's previous message in the same log. Settling this message also settles the entries
   * from there on, which do not concern the group, so that settled messages form few ranges. For example, if the
   * group's messages are entries 4 and 9, the second message has `from` 5 and settles 5 to 9. The range must not
   * include settled messages, which a replay may want again.
   */
  readonly from: number;
  /** The message cannot be read until it is repaired, so only its position is known. */
  readonly isCorrupted?: boolean;
  /**
   * The other messages of its topic with its author and idempotency key. Undefined if there are no such messages: see
   * `JobCopies`.
   */
  readonly copies?: readonly MessagePosition[];
}

/**
 * A *lane* is a class of messages with its own capacity in memory, so that a long backlog of one class does not hide
 * the messages of another class. Lane `scheduled` contains the messages with `deliverAtMs`, and lanes 0 to 2 contain
 * the other messages by priority. Ordered groups have only the lane `all`.
 */
export type Lane = Priority | 'scheduled' | 'all';

/** Reads the messages on this node's disk. */
export interface MessageReader {
  /**
   * Returns messages of these topics that `after` does not cover, at most `limit`, in topic order. `reached` covers all
   * messages that were read. Leaves out settled messages: `settledUntil` returns the first entry of a log, at or after
   * a position, that may not be settled. Messages that `filter` skips are returned too, with `isSkipped`.
   */
  read(
    topics: readonly string[],
    after: Vector,
    limit: number,
    settledUntil: (position: LogPosition) => number,
    filter?: MessageFilter,
  ): { readonly positions: readonly MessagePosition[]; readonly reached: Vector };
  /** The first time of a repetition after a wall-clock time; infinite if there is none. */
  nextRunMs(repetition: Repetition, afterMs: number): number;
  /** For each log, the number of first entries that were written before a wall-clock time. */
  before(wallMs: number): Vector;
  /**
   * Returns the message at a position, if that message is in one of these topics. A corrupted message may be of any
   * topic. Unlike `read`, it also finds a hidden copy.
   */
  find(topics: readonly string[], position: LogPosition, filter?: MessageFilter): MessagePosition | undefined;
  /** Returns the hidden copies of any topic in these ranges, in ascending order within each log. */
  hiddenIn(logs: readonly LogRanges[]): LogPosition[];
}

export interface Lease {
  readonly token: Token;
  /** The number of this attempt, from 1. */
  readonly attempt: number;
  /** Monotonic time of the first delivery under this token. */
  readonly sinceMs: number;
  untilMs: number;
  /** The call that asked for the message, if it has an id. */
  readonly call?: string | undefined;
  /** Whether this owner has written the lease down, or is doing so. */
  isRecorded?: boolean;
  /** Whether the job was cancelled, so that the lease only keeps its key until the worker has stopped. */
  isCancelled?: boolean;
  /** Whether the lease's time is up, and the lease lasts only because the failed attempt could not be written down. */
  isOver?: boolean;
  /** What the worker has reported last, as JSON. */
  progress?: string;
  /** What the worker has returned, as JSON. */
  result?: string | undefined;
}

/**
 * - `waiting`: not delivered at present.
 * - `leased`: a worker has it.
 * - `deciding`: a record about it, settlement or failure, is not yet on enough disks.
 * - `gone`: settled, or not in memory any more.
 */
export type MessageState = 'waiting' | 'leased' | 'deciding' | 'gone';

/** An unsettled message in the owner's memory. */
export interface Message {
  readonly position: MessagePosition;
  readonly lane: Lane;
  state: MessageState;
  /** Wall-clock time before which the message is not delivered. This time identifies one run of a repeated message. */
  runMs: number;
  /** Failed attempts so far. */
  failures: number;
  /** Monotonic time of the next attempt. */
  retryMs: number;
  /**
   * The last lease. It stays when the message waits again, and then shows that this owner has delivered the message
   * before.
   */
  lease: Lease | undefined;
  /** Like `MessagePosition.copies`, including the copies that arrived after the message was read. */
  copies: readonly MessagePosition[] | undefined;
}

/** Topic order. */
export function isEarlier(
  { position: a }: Pick<Message, 'position'>,
  { position: b }: Pick<Message, 'position'>,
): boolean {
  if (a.hlc !== b.hlc) return a.hlc < b.hlc;
  return a.origin === b.origin ? a.seq < b.seq : a.origin < b.origin;
}
