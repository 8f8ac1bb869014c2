import type { PostedMessage } from '../views/postings.ts';

/** A message that is old enough to be erased, but that a work queue still has to process. */
export interface UnfinishedMessage extends Pick<PostedMessage, 'origin' | 'seq'> {
  readonly topic: string;
}

/** The work queues as retention sees them. */
export interface UnfinishedWork {
  /** Whether this node knows by now what its work queues need. Until then, everything is treated as needed. */
  readonly isKnown: boolean;
  isNeeded(topic: string, message: Pick<PostedMessage, 'origin' | 'seq'>): boolean;
  /**
   * Turns messages into dead letters, so that they can be erased afterwards. It affects only groups that this node
   * owns, and only messages that no worker has. Resolves with whether any message was moved.
   */
  expire(messages: readonly UnfinishedMessage[]): Promise<boolean>;
  /**
   * Learns of groups that were defined at other nodes, if `isNeeded` was unsure. Resolves with whether more can be
   * erased now, and rejects if too few nodes respond or this node stays behind them.
   */
  catchUp?(): Promise<boolean>;
}

/** For nodes without work queues. */
export const noWork: UnfinishedWork = { isKnown: true, isNeeded: () => false, expire: async () => false };
