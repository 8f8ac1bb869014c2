/** What differs between the feeds of messages, of states and of erasures. */

import { limits } from '@grapevine/shared/contracts/limits.ts';
import { type Message, messageSchema } from '@grapevine/shared/contracts/messages/message.ts';
import { type MessageFilter, passesFilter } from '@grapevine/shared/contracts/messages/message-filter.ts';
import { erasureEventSchema, type SyncResponse } from '@grapevine/shared/contracts/node-api.ts';
import {
  covers,
  decodeToken,
  GrowingToken,
  type Vector,
} from '@grapevine/shared/contracts/positions/consistency-token.ts';
import type { HistoryKind } from '@grapevine/shared/contracts/positions/expired-history.ts';
import type { EventFormat } from '../streams/message-stream.ts';
import type { ErasureEvent, FeedEvent, MessageEvent } from './subscription.ts';

export interface FeedKind<Event extends FeedEvent> extends EventFormat<Event> {
  readonly name: HistoryKind;
  /** The query parameters with which a `sync` returns this kind of events. */
  readonly syncQuery: { readonly erasures?: boolean; readonly newestPerKey?: boolean };
  /** The events in the response to a `sync` from `since`. */
  eventsOf(response: SyncResponse, since: string): readonly Event[];
  topicOf(event: Event): string;
  /** The position of the log entry that the event is about, if the event names that entry. */
  positionOf(event: Event): Pick<Message, 'origin' | 'seq'> | undefined;
  /** Roughly the memory that the event takes, in bytes. */
  sizeOf(event: Event): number;
  passes(filter: MessageFilter | undefined, event: Event): boolean;
  /** Whether a subscriber at `vector` certainly has the event. */
  isCovered(event: Event, vector: Vector): boolean;
  /** Whether the token of the event certainly covers the event itself. */
  coversItself(event: Event): boolean;
}

/** Bytes of an erasure, or of a message without its body and headers. The token is not included. */
export const smallEventBytes = 400;

export const messages: FeedKind<MessageEvent> = {
  name: 'messages',
  event: 'message',
  streamQuery: {},
  syncQuery: {},
  decode: (token, data) => ({ token, message: messageSchema.parse(data) }),
  eventsOf({ items, token }, since) {
    const seen = new GrowingToken(shortenedToFit(decodeToken(since), token));
    return items.map((message, i) => {
      // Entries of an origin are in order, so this covers the skipped entries before the message too.
      seen.advance(message.origin, message.seq + 1);
      return { token: i === items.length - 1 ? token : seen.toString(), message };
    });
  },
  topicOf: ({ message }) => message.topic,
  positionOf: ({ message }) => message,
  sizeOf: ({ token, message }) => smallEventBytes + token.length + message.body.length + lengthOf(message.headers),
  passes: (filter, { message }) => passesFilter(filter, message),
  isCovered: ({ message }, vector) => message.seq < (vector.get(message.origin) ?? 0),
  coversItself: () => true,
};

/** Messages that are the newest of their key. */
export const states: FeedKind<MessageEvent> = {
  ...messages,
  name: 'states',
  streamQuery: { newestPerKey: true },
  syncQuery: { newestPerKey: true },
};

export const erasures: FeedKind<ErasureEvent> = {
  name: 'erasures',
  event: 'erased',
  streamQuery: { erasures: true },
  // A `sync` always returns messages too. With `newestPerKey` it returns few messages.
  syncQuery: { erasures: true, newestPerKey: true },
  decode: (token, data) => ({ token, ...erasureEventSchema.parse(data) }),
  eventsOf: ({ erased = [], token }, since) =>
    erased.map((one, i) => ({ ...one, token: i === erased.length - 1 ? token : since, until: token })),
  topicOf: ({ topic }) => topic,
  positionOf: () => undefined,
  // Erasures count as 0 bytes, so that a page of them is never cut: only the last erasure of a page has a token that
  // advances.
  sizeOf: () => 0,
  passes: () => true,
  isCovered: ({ until }, vector) => covers(vector, decodeToken(until)),
  coversItself: ({ token, until }) => token === until,
};

function lengthOf(headers: Message['headers']): number {
  return Object.entries(headers).reduce((sum, [name, value]) => sum + name.length + value.length, 0);
}

/**
 * Returns `since`, shortened if necessary so that the origins of one more page fit into a token. A forged token can be
 * full of invented origins. If `since` is nearly full, the result has only the origins that are also in `next`, the
 * token that the node returned.
 */
function shortenedToFit(since: Vector, next: string): Vector {
  if (since.size + limits.pageSize <= limits.tokenOrigins) return since;
  const kept = decodeToken(next);
  return new Map([...since].filter(([origin]) => kept.has(origin)));
}
