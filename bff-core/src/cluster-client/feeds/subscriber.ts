import { limits } from '@grapevine/shared/contracts/limits.ts';
import type { Selection } from '@grapevine/shared/contracts/messages/selection.ts';
import { decodeToken, joinTokens } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import type { Identity } from '@grapevine/shared/identity/identity.ts';
import { type TopicAccess, topicAccess } from '@grapevine/shared/identity/topic-access.ts';
import type { Sink, SubscriptionRequest } from './subscription.ts';

/**
 * `live`: gets events from the feed. `behind`: waits for a read, or for the feed to start. `paused`: waits for its
 * sink.
 */
export type SubscriberState = 'live' | 'behind' | 'paused';

/** What a feed knows about one subscription. */
export interface Subscriber<Event> {
  readonly identity: Identity;
  readonly selection: Selection;
  /** The topics that the subscriber has selected and may read. */
  readonly topics: TopicAccess;
  readonly sink: Sink<Event>;
  readonly failIfExpired: boolean;
  state: SubscriberState | 'closed';
  /**
   * Covers what the subscriber has received. A live subscriber also has everything up to the feed's position, and needs
   * this token only while it is ahead of the feed, because another node has given it events that the feed has not
   * reached.
   */
  token: string;
  isAhead: boolean;
  /** Monotonic time since which this subscriber of states has been ahead of the feed. */
  aheadSinceMs: number | undefined;
  /** The number of messages that the subscriber's next read asks for. */
  pageSize: number;
}

export function subscriberOf<Event>(
  identity: Identity,
  request: SubscriptionRequest,
  sink: Sink<Event>,
): Subscriber<Event> {
  return {
    identity,
    selection: request,
    topics: topicAccess(identity, 'messages:read').within(request.topics),
    sink,
    failIfExpired: request.failIfExpired === true,
    state: 'behind',
    token: request.since,
    isAhead: false,
    aheadSinceMs: undefined,
    pageSize: limits.pageSize,
  };
}

/** Returns the token of a live subscriber that has got everything up to the feed's `position`. */
export function tokenAt({ token, isAhead }: Subscriber<never>, position: string): string {
  return isAhead ? joinTokens(position, decodeToken(token)) : position;
}
