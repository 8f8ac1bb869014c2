import { decodeToken } from '../../contracts/consistency-token.ts';
import { GrapevineError } from '../../errors/grapevine-error.ts';
import type { Identity } from '../../identity/identity.ts';
import { topicAccess } from '../../identity/topic-access.ts';
import { Feed, type FeedPorts } from './feed.ts';
import { erasures, messages, states } from './feed-kinds.ts';
import { ReadQueue } from './read-queue.ts';
import type { ErasureEvent, FeedEvent, MessageEvent, Sink, Subscription, SubscriptionRequest } from './subscription.ts';

export interface MessagesRequest extends SubscriptionRequest {
  /** Only messages that are the newest of their key. */
  readonly newestPerKey?: boolean | undefined;
}

/**
 * All subscriptions of a process. They share one stream from a node for each kind of event, which is open only while it has subscribers.
 *
 * A subscriber gets every event after its token that it has selected and may read, once and in the order of each log, also when nodes fail.
 * Its subscription fails if no node can be reached for `requestTimeoutMs`. Subscribing throws `INVALID_CURSOR` or `FORBIDDEN`.
 */
export class Feeds {
  readonly #messages: Feed<MessageEvent>;
  readonly #states: Feed<MessageEvent>;
  readonly #erasures: Feed<ErasureEvent>;

  constructor({ source, clock }: Omit<FeedPorts, 'reads'>) {
    const ports = { source, clock, reads: new ReadQueue() };
    this.#messages = new Feed(messages, ports);
    this.#states = new Feed(states, ports);
    this.#erasures = new Feed(erasures, ports);
  }

  messages(identity: Identity, request: MessagesRequest, sink: Sink<MessageEvent>): Subscription {
    return this.#subscribe(request.newestPerKey === true ? this.#states : this.#messages, identity, request, sink);
  }

  /** Erasures can be repeated after a change of node. The filter does not apply to them. */
  erasures(identity: Identity, request: SubscriptionRequest, sink: Sink<ErasureEvent>): Subscription {
    return this.#subscribe(this.#erasures, identity, request, sink);
  }

  /** Ends all subscriptions with `UNAVAILABLE`. */
  stop(): void {
    const error = new GrapevineError('UNAVAILABLE', 'This instance is stopping. Subscribe again with the last token.');
    for (const feed of [this.#messages, this.#states, this.#erasures]) feed.fail(error);
  }

  #subscribe<Event extends FeedEvent>(
    feed: Feed<Event>,
    identity: Identity,
    request: SubscriptionRequest,
    sink: Sink<Event>,
  ): Subscription {
    if (topicAccess(identity, 'messages:read').ranges.length === 0) {
      throw new GrapevineError('FORBIDDEN', 'This requires the scope messages:read.');
    }
    decodeToken(request.since);
    return feed.subscribe(identity, request, sink);
  }
}
