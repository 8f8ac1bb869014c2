import type { FeedEvent, MessageEvent, SentParts } from './subscription.ts';

/**
 * A subscription's bytes are counted in steps of this size, because counting every small event would cost more than
 * sending it.
 */
export const stepBytes = 16 * 1024;

/** The sizes of the parts of an event, in bytes of JSON. */
interface EventSize {
  readonly body: number;
  readonly headers: number;
  /**
   * Everything except body and headers. This part is always charged, even if the client selects fewer fields, because
   * it stands for the work that each delivery takes.
   */
  readonly rest: number;
  /** The end users who have already been charged for the read that returned this event. */
  readers?: Set<string>;
}

/** Each event is measured once: subscribers that are up to date, or share a read, all get the same objects. */
const sizes = new WeakMap<FeedEvent, EventSize>();

/**
 * Returns the bytes that a delivery is charged to an end user's quota: usually the bytes that are sent. But an event
 * that was read at a node for the user `reader` costs at least its full size. That applies once per user, even if
 * several subscriptions share the read. Otherwise a user who selects only ids could make nodes read any amount.
 */
export function deliveryBytes(events: readonly FeedEvent[], parts: SentParts = {}, reader?: string): number {
  const { maxEvents = events.length } = parts;
  return events.reduce((sum, event, index) => {
    const size = sizes.getOrInsertComputed(event, measure);
    const sent = index < maxEvents ? sentBytes(size, parts) : 0;
    if (reader === undefined || size.readers?.has(reader) === true) return sum + sent;
    size.readers ??= new Set();
    size.readers.add(reader);
    return sum + Math.max(sent, size.rest + size.body + size.headers);
  }, 0);
}

/**
 * Returns a lower bound of the bytes that `deliveryBytes` has charged an end user for an event; 0 if the event is not
 * from a feed.
 */
export function countedBytes(event: unknown, parts: SentParts): number {
  const size = sizes.get(event as FeedEvent);
  return size === undefined ? 0 : sentBytes(size, parts);
}

function sentBytes(size: EventSize, { bodies = 1, headers = 1 }: SentParts): number {
  return size.rest + bodies * size.body + headers * size.headers;
}

function measure(event: FeedEvent | MessageEvent): EventSize {
  if (!('message' in event)) return { body: 0, headers: 0, rest: lengthOf(event) };
  const { body, headers, ...others } = event.message;
  return { body: lengthOf(body), headers: lengthOf(headers), rest: lengthOf({ ...event, message: others }) };
}

function lengthOf(value: unknown): number {
  return Buffer.byteLength(JSON.stringify(value));
}
