/** Where a message is in its stream. */
export interface Position {
  /** Such as a sequence number. A stream that has lost messages can give it to another one. */
  readonly position: string;
  /**
   * Tells the message from others that had or will have its position, in at most 40 characters. Absent in positions that release 0.2.0 saved,
   * and where there is no message.
   */
  readonly mark?: string | undefined;
}

/** A message as another system has it. */
export interface SourceMessage extends Position {
  readonly mark: string;
  /** The subject with which it was published. */
  readonly subject: string;
  /** By names in lower case. */
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Uint8Array;
  /** Why the message cannot be copied as it is. It becomes a dead letter. */
  readonly defect?: string;
}

/** Everything up to this position was copied, from a stream whose name was `place` at that time. */
export interface Copied extends Position {
  readonly place: string;
}

/** Where a route begins: with new messages, all that are stored, those since a time, or those that it has not copied yet. */
export type Start = 'new' | 'all' | Date | Copied;

/** One connection to the system from which an incoming route copies messages. After an error, the route opens another one. */
export interface Source {
  /** A name that no other stream has. */
  readonly place: string;
  /** The position before the first message. */
  readonly start: Position;
  /**
   * Whether the stream has lost what was copied from it, so that new messages can have the positions of copied ones. All messages after `start`
   * then count as new.
   */
  readonly isRenumbered: boolean;
  /**
   * Resolves with the next messages in their order, at most `maxBatch`; with none if the system confirms after some seconds that there are none.
   * Throws if it does not respond in time, or if messages may have been skipped. The content of a message never causes an error.
   */
  next(): Promise<readonly SourceMessage[]>;
  /** Ends a `next` that waits. */
  close(): Promise<void>;
}

/** Messages that are read, and then copied, together. */
export const maxBatch = 400;
