/** Finds the messages of a topic that a reader has not read. It walks the topic's postings, and reads no message. */

import { limits } from '@grapevine/shared/contracts/limits.ts';
import type { MessageCount } from '@grapevine/shared/contracts/messages/message-count.ts';
import { segmentFirstHlc } from '../../log/segment.ts';
import { unlessCorrupted } from '../../store/corruption.ts';
import type { KeyValueReader } from '../../store/key-value.ts';
import { clockCheckedSegmentAt } from '../../store/stored-log.ts';
import { type OrderPosition, type PostedMessage, walkBackward } from '../postings.ts';
import type { LogEnd, StoredHeads } from '../stored-heads.ts';
import { maxSkipped } from './message-filter.ts';
import type { ReadProgress } from './read-progress.ts';
import { unreadFrom } from './unread-from.ts';

/**
 * The most logs in which a count looks up the first unread entry: as many as a cluster can have nodes. With more unread
 * logs, the count walks the topic without a lower bound.
 */
const maxUnreadLogs = 64;

/** What a reader has not read. */
export interface Unread {
  /** No unread message has a lower clock value. */
  readonly fromHlc: bigint;
  readonly includes: (message: OrderPosition) => boolean;
}

/** Returns which messages are unread for a reader of pages that has got as far as `progress`. */
export function unreadAfter(reader: KeyValueReader, heads: StoredHeads, progress: ReadProgress): Unread {
  return { fromHlc: unreadFrom(reader, heads, progress).hlc, includes: (message) => !progress.covers(message) };
}

/**
 * Returns which messages are unread for a subscriber. The subscriber has read `logs` as far as `readTo`, and all other
 * logs fully.
 */
export function unreadSince(reader: KeyValueReader, logs: readonly LogEnd[], readTo: (log: string) => number): Unread {
  const unread = logs.filter(({ origin, size }) => readTo(origin) < size);
  const includes = ({ origin, seq }: OrderPosition): boolean => seq >= readTo(origin);
  if (unread.length > maxUnreadLogs) return { fromHlc: 0n, includes };
  let fromHlc = 2n ** 64n;
  for (const { origin } of unread) {
    const segment = unlessCorrupted(() => clockCheckedSegmentAt(reader, origin, readTo(origin)));
    // If the log cannot be read now, the walk goes further back than necessary.
    const hlc = segment === undefined ? 0n : segmentFirstHlc(segment);
    if (hlc < fromHlc) fromHlc = hlc;
  }
  return { fromHlc, includes };
}

/**
 * Yields the unread messages, newest first, because most are recent. Late messages can lie among very many read
 * messages. Yields `read` for each read message that the walk passes, and ends with `gave up` after too many read
 * messages.
 */
export function* walkUnread(
  reader: KeyValueReader,
  topic: string,
  { fromHlc, includes }: Unread,
): Generator<PostedMessage | 'read' | 'gave up'> {
  let skipped = 0;
  for (const message of walkBackward(reader, topic)) {
    if (message.hlc < fromHlc) return;
    if (includes(message)) yield message;
    else if (skipped++ === maxSkipped) return yield 'gave up';
    else yield 'read';
  }
}

export function countUnread(reader: KeyValueReader, topic: string, unread: Unread): MessageCount {
  let count = 0;
  for (const message of walkUnread(reader, topic, unread)) {
    if (message === 'read') continue;
    if (message === 'gave up' || count === limits.countedMessages) return { count, exact: false };
    count++;
  }
  return { count, exact: true };
}
