import type { Grapevine, Publication } from '@grapevine/client/connect.ts';

/** Where a message is in its stream. */
export interface SourcePosition {
  /** Such as a sequence number. A stream that has lost messages can give the same position to another message. */
  readonly position: string;
  /**
   * Tells the message from other messages that had or will have its position, in at most 40 characters. Absent in
   * positions that release 0.2.0 saved, and where there is no message.
   */
  readonly mark?: string | undefined;
  /** JSON that only an outbox has and reads: the last row of each server that has written to it. */
  readonly anchors?: unknown;
}

/** A message as another system has it. */
export interface SourceMessage extends SourcePosition {
  readonly mark: string;
  /** Names the message wherever and however often it is read, if the system has such names. At most 64 characters. */
  readonly id?: string;
  /** The subject with which it was published. */
  readonly subject: string;
  /** By names in lower case. */
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Uint8Array;
  /** When the other system stored the message, in milliseconds since 1970, if the system records that time. */
  readonly storedMs?: number;
  /** Why the message cannot be copied as it is. It becomes a dead letter. */
  readonly defect?: string;
}

/** Everything up to this position was copied, from a stream whose name was `place` at that time. */
export interface Copied extends SourcePosition {
  readonly place: string;
}

/**
 * Where a route begins: with new messages, with all stored messages, with the messages since a time, or after the last
 * copied message.
 */
export type Start = 'new' | 'all' | Date | Copied;

/** Why a working system is holding back messages. */
export interface Delay {
  readonly reason: string;
  /** The age of the first message that is held back. */
  readonly seconds: number;
}

/** The topic with the receipts of a route. */
export interface ReceiptTopic {
  readonly name: string;
  readonly grapevine: Pick<Grapevine, 'messages'>;
}

/**
 * One connection to the system from which an incoming route copies messages. After an error, the route opens a new
 * connection.
 */
export interface Source {
  /** A name that no other stream has. */
  readonly place: string;
  /** The position before the first message. */
  readonly start: SourcePosition;
  /**
   * Whether the stream has lost what was copied from it, so that new messages can have the positions of copied
   * messages. All messages after `start` are then treated as new.
   */
  readonly isRenumbered: boolean;
  /** What the operator should change in the other system, although the route works. */
  readonly warning?: string | undefined;
  /**
   * Resolves with the next messages in their order, at most `maxBatch`; or with an empty list if the system confirms
   * after some seconds that it has no new messages. Throws if the system does not respond in time, or if messages may
   * have been skipped. The content of a message never causes an error.
   */
  next(): Promise<readonly SourceMessage[]>;
  /** Set if the last `next` returned no messages although some wait. */
  readonly delay?: Delay | undefined;
  /**
   * Returns the receipt for the messages of the last `next` from index `start` up to, but excluding, `end`. The route
   * stores the receipt atomically with these messages, and calls `next` only when all messages are stored.
   */
  readonly receiptOf?: (start: number, end: number) => Publication;
  /** Says that everything up to a position is in the cluster, so that the system need not keep it. */
  acknowledge?(copied: SourcePosition): void;
  /** Ends a `next` that waits. */
  close(): Promise<void>;
}

/** Messages that are read, and then copied, together. */
export const maxBatch = 400;
