import { isEndUser } from '@grapevine/shared/end-users/end-user.ts';
import { type GrapevineError, toGrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Quotas } from '../../quotas/quotas.ts';
import { deliveryBytes, stepBytes } from './delivery-bytes.ts';
import type { FeedSource } from './feed-source.ts';
import type { FeedEvent, Sink, Subscription, SubscriptionRequest } from './subscription.ts';

/**
 * Deliveries of at least this size are charged to the quota before they are made, because one message reaches all
 * subscriptions of a user at the same moment.
 */
const largeBytes = 64 * 1024;

export interface SharedSubscription<Event> {
  readonly principal: string;
  readonly request: SubscriptionRequest;
  readonly sink: Sink<Event>;
  readonly subscribe: (sink: Sink<Event>) => Subscription;
}

/**
 * Starts a subscription of an end user. Throws `RATE_LIMITED` if the user has too many subscriptions. The subscription
 * fails with the same code when the user has received too many bytes. The client can then resume from its last token
 * without missing an event.
 */
export function subscribeWithinQuotas<Event extends FeedEvent>(
  quotas: Quotas,
  { principal, request: { since, sent }, sink, subscribe }: SharedSubscription<Event>,
): Subscription {
  const release = quotas.subscribe(principal);
  let isOpen = true;
  let uncounted = 0;
  const close = (): void => {
    if (!isOpen) return;
    isOpen = false;
    release();
    if (uncounted > 0) void quotas.responseBytes.add(principal, uncounted);
    subscription.close();
  };
  const fail = (error: GrapevineError): void => {
    if (!isOpen) return;
    close();
    sink.fail(error);
  };
  const count = (then?: () => void): void => {
    quotas.responseBytes.take(principal, uncounted).then(then, (error: unknown) => fail(toGrapevineError(error)));
    uncounted = 0;
  };
  let delivered = since;
  /** Whether the feed's token covers events that the sink has not received. */
  let isHolding = false;
  const pass = (events: readonly Event[]): boolean => {
    delivered = events.at(-1)?.token ?? delivered;
    return sink.deliver(events);
  };
  const subscription = subscribe({
    fail,
    deliver(events, wereRead) {
      const bytes = deliveryBytes(events, sent, wereRead === true ? principal : undefined);
      uncounted += bytes;
      // Messages from a read at a node are charged before their delivery too, even if they are small. Otherwise a user
      // without any quota left would get some old messages with each new subscription.
      if (bytes < largeBytes && (wereRead !== true || bytes === 0)) {
        if (uncounted >= stepBytes) count();
        return pass(events);
      }
      isHolding = true;
      count(() => {
        if (!isOpen) return;
        isHolding = false;
        if (pass(events)) subscription.resume();
      });
      return false;
    },
  });
  return {
    get token() {
      return isHolding ? delivered : subscription.token;
    },
    resume: () => {
      if (!isHolding) subscription.resume();
    },
    close,
  };
}

/**
 * Lets the reads of each end user take turns. `ReadQueue` alone is not enough: that queue stops counting a read that is
 * slow, so a user's reads of large messages would pile up at a node.
 */
export function sourceWithinQuotas(quotas: Quotas, source: FeedSource): FeedSource {
  return {
    currentToken: () => source.currentToken(),
    follow: (format, since, signal) => source.follow(format, since, signal),
    sync(identity, request, signal) {
      const read = () => source.sync(identity, request, signal);
      return isEndUser(identity) ? quotas.catchUps.run(identity.subject, read) : read();
    },
  };
}
