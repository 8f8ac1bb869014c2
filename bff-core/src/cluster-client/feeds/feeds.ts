import { decodeToken } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { isEndUser } from '@grapevine/shared/end-users/end-user.ts';
import { Quota } from '@grapevine/shared/end-users/quota.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Identity } from '@grapevine/shared/identity/identity.ts';
import { topicAccess } from '@grapevine/shared/identity/topic-access.ts';
import type { Quotas } from '../../quotas/quotas.ts';
import { Feed, type FeedPorts } from './feed.ts';
import { erasures, messages, states } from './feed-kinds.ts';
import { ReadQueue } from './read-queue.ts';
import type { SubscriberState } from './subscriber.ts';
import type { ErasureEvent, FeedEvent, MessageEvent, Sink, Subscription, SubscriptionRequest } from './subscription.ts';
import { sourceWithinQuotas, subscribeWithinQuotas } from './within-quotas.ts';

export interface MessagesRequest extends SubscriptionRequest {
  /** Only messages that are the newest of their key. */
  readonly newestPerKey?: boolean | undefined;
}

export interface FeedsOptions extends Omit<FeedPorts, 'reads' | 'subscriptions'> {
  readonly maxSubscriptions?: number | undefined;
  /** Without quotas, end users are not limited. */
  readonly quotas?: Quotas | undefined;
}

/**
 * All subscriptions of a process. The subscriptions share one stream from a node for each kind of event, and a stream
 * is open only while it has subscribers.
 *
 * A subscriber gets every event after its token that it has selected and may read, once and in the order of each log,
 * even when nodes fail. A subscription fails if no node can be reached for `requestTimeoutMs`. Subscribing throws
 * `INVALID_CURSOR`, `FORBIDDEN`, `RATE_LIMITED`, `OVERLOADED` or, after `stop`, `UNAVAILABLE`.
 */
export class Feeds {
  readonly #messages: Feed<MessageEvent>;
  readonly #states: Feed<MessageEvent>;
  readonly #erasures: Feed<ErasureEvent>;
  readonly #all: readonly (Feed<MessageEvent> | Feed<ErasureEvent>)[];
  readonly #reads: ReadQueue;
  readonly #quotas: Quotas | undefined;
  #stopped = false;

  constructor({ source, clock, quotas, maxSubscriptions = Number.POSITIVE_INFINITY }: FeedsOptions) {
    this.#reads = new ReadQueue(clock);
    const ports = {
      source: quotas === undefined ? source : sourceWithinQuotas(quotas, source),
      clock,
      reads: this.#reads,
      subscriptions: new Quota('subscriptions (maxSubscriptions)', Number.POSITIVE_INFINITY, maxSubscriptions),
    };
    this.#messages = new Feed(messages, ports);
    this.#states = new Feed(states, ports);
    this.#erasures = new Feed(erasures, ports);
    this.#all = [this.#messages, this.#states, this.#erasures];
    this.#quotas = quotas;
  }

  get stopped(): boolean {
    return this.#stopped;
  }

  /** Reads from nodes so far, for subscribers that were behind. */
  get reads(): number {
    return this.#reads.started;
  }

  /** Returns the number of subscribers in each state. */
  counts(): Record<SubscriberState, number> {
    const counts = { live: 0, behind: 0, paused: 0 };
    for (const feed of this.#all) for (const { state } of feed.subscribers) if (state !== 'closed') counts[state]++;
    return counts;
  }

  messages(identity: Identity, request: MessagesRequest, sink: Sink<MessageEvent>): Subscription {
    return this.#subscribe(this.#feedOf(request), identity, request, sink);
  }

  /** Erasures can be repeated after a change of node. The filter does not apply to erasures. */
  erasures(identity: Identity, request: SubscriptionRequest, sink: Sink<ErasureEvent>): Subscription {
    return this.#subscribe(this.#erasures, identity, request, sink);
  }

  /** Whether it is known without a read that this subscription has no messages to catch up with. */
  isUpToDate(identity: Identity, request: MessagesRequest): boolean {
    const topics = topicAccess(identity, 'messages:read').within(request.topics);
    return this.#feedOf(request).isCoveredBy(request.since, topics);
  }

  /** Ends all subscriptions with `UNAVAILABLE`, and refuses new subscriptions. */
  stop(): void {
    this.#stopped = true;
    for (const feed of this.#all) feed.fail(stopping());
  }

  #subscribe<Event extends FeedEvent>(
    feed: Feed<Event>,
    identity: Identity,
    request: SubscriptionRequest,
    sink: Sink<Event>,
  ): Subscription {
    this.#admit(identity, request);
    const subscribe = (to: Sink<Event>): Subscription => feed.subscribe(identity, request, to);
    if (this.#quotas === undefined || !isEndUser(identity)) return subscribe(sink);
    const { subject: principal } = identity;
    return subscribeWithinQuotas(this.#quotas, { principal, request, sink, subscribe });
  }

  #feedOf({ newestPerKey }: MessagesRequest): Feed<MessageEvent> {
    return newestPerKey === true ? this.#states : this.#messages;
  }

  #admit(identity: Identity, { since }: SubscriptionRequest): void {
    if (topicAccess(identity, 'messages:read').ranges.length === 0) {
      throw new GrapevineError('FORBIDDEN', 'This requires the scope messages:read.');
    }
    decodeToken(since);
    if (this.#stopped) throw stopping();
  }
}

export function stopping(): GrapevineError {
  return new GrapevineError('UNAVAILABLE', 'This instance is stopping. Subscribe again with the last token as since.');
}
