import type { Message } from '@grapevine/shared/contracts/messages/message.ts';
import type { Selection } from '@grapevine/shared/contracts/messages/selection.ts';
import type { ErasedMessage } from '@grapevine/shared/contracts/node-api.ts';
import type { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';

export interface FeedEvent {
  readonly token: string;
}

export interface MessageEvent extends FeedEvent {
  /** Covers this message and everything before it. Send it as `since` to continue after the message. */
  readonly token: string;
  readonly message: Message;
}

/** A message was erased. The event can be repeated after a change of node. */
export interface ErasureEvent extends FeedEvent, ErasedMessage {
  /**
   * Covers this erasure, unless more erasures follow immediately: of a page of erasures, only the last has a token that
   * advances.
   */
  readonly token: string;
  /** Always covers this erasure. */
  readonly until: string;
}

/**
 * What a subscriber sends to its client, if it does not send each message exactly once. An end user's quota is charged
 * for what is sent.
 */
export interface SentParts {
  /** How often the body and the headers of a message are sent. Default: once. */
  readonly bodies?: number;
  readonly headers?: number;
  /** Events of one delivery that are sent. Default: all. */
  readonly maxEvents?: number;
}

export interface SubscriptionRequest extends Selection {
  /** The consistency token to continue from. */
  readonly since: string;
  /** Fail with `HISTORY_EXPIRED` instead of skipping events that retention has removed. */
  readonly failIfExpired?: boolean | undefined;
  readonly sent?: SentParts | undefined;
}

/**
 * Receives the events of a subscription. A sink is never called from within a method of the subscription, or from the
 * call that starts the subscription.
 */
export interface Sink<Event> {
  /**
   * Takes all of `events`, about 1 MiB at most. Returns false to get no more events until `resume` is called.
   * Subscribers that are up to date get the same objects, so an event can be encoded once for all subscribers.
   * `wereRead`: the events come from a read at a node for subscribers that were behind, not from the stream that all
   * subscribers share.
   */
  deliver(events: readonly Event[], wereRead?: boolean): boolean;
  /** The subscription has ended with this error. */
  fail(error: GrapevineError): void;
}

export interface Subscription {
  /** Covers the events that were delivered, and the events that were skipped since. */
  readonly token: string;
  /** Continues after the sink returned false. */
  resume(): void;
  close(): void;
}
