import { limits } from '@grapevine/shared/contracts/limits.ts';
import { namedTopics } from '@grapevine/shared/contracts/messages/selection.ts';
import { maxScopesLength } from '@grapevine/shared/contracts/scopes.ts';
import type { Identity } from '@grapevine/shared/identity/identity.ts';
import { readerOf } from '@grapevine/shared/identity/reader-of.ts';
import type { FeedKind } from './feed-kinds.ts';
import type { FeedSource } from './feed-source.ts';
import type { Subscriber } from './subscriber.ts';
import type { FeedEvent } from './subscription.ts';

/**
 * Maximum number of bytes that a sink gets at once, apart from one message. A slow subscriber keeps that much in
 * memory.
 */
export const maxDeliveryBytes = 1024 * 1024;

export interface Page<Event> {
  /** All events of the subscriber's topics. The subscriber's filter has not been applied. */
  readonly events: readonly Event[];
  readonly token: string;
  readonly more: boolean;
  /** Whether retention may have removed events that follow the subscriber's token. */
  readonly hasExpired: boolean;
  /**
   * The size for the next page: how many messages fit into one delivery if they are as large as the messages of this
   * page.
   */
  readonly nextSize: number;
}

/** Reads what follows the token of a subscriber, from a node that has everything that `consistency` covers. */
export async function readPage<Event extends FeedEvent>(
  source: FeedSource,
  kind: FeedKind<Event>,
  subscriber: Subscriber<Event>,
  { consistency, signal }: { readonly consistency: string | undefined; readonly signal: AbortSignal },
): Promise<Page<Event>> {
  const { selection, token: since, pageSize: limit } = subscriber;
  const names = namedTopics(selection);
  const request = { ...kind.syncQuery, topics: [...(names ?? [])], since, limit, consistency };
  const response = await source.sync(names === undefined ? limited(subscriber) : subscriber.identity, request, signal);
  const found = kind.eventsOf(response, since);
  let bytes = 0;
  const events = found.filter((event) => {
    if (bytes >= maxDeliveryBytes) return false;
    bytes += kind.sizeOf(event);
    return true;
  });
  const fitting = bytes === 0 ? limit : Math.ceil((events.length * maxDeliveryBytes) / bytes);
  const cut = events.length < found.length ? events.at(-1) : undefined;
  return {
    events,
    token: cut?.token ?? response.token,
    more: cut !== undefined || response.more,
    hasExpired: response.expired?.includes(kind.name) === true,
    nextSize: Math.min(limits.pageSize, fitting),
  };
}

/**
 * Returns an identity that may read only the subscriber's topics. Returns the subscriber's identity unchanged if it
 * selects all topics, or if its topics do not fit into a list of scopes.
 */
function limited({ identity, topics }: Subscriber<never>): Identity {
  const reader = readerOf(identity, topics);
  const fits = reader.scopes.length > 0 && reader.scopes.join(' ').length <= maxScopesLength;
  return fits && !topics.isUnlimited ? reader : identity;
}
