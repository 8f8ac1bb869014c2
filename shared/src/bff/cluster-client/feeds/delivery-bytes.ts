import type { FeedEvent, MessageEvent, SentParts } from './subscription.ts';

/** The parts of an event as JSON. */
interface EventSize {
  readonly body: number;
  readonly headers: number;
  /** Always counts, whatever is sent of it: it stands for the work that each delivery takes. */
  readonly rest: number;
  /** The end users for whom the read that has returned this event was counted. */
  readers?: Set<string>;
}

/** Each event is measured once: subscribers that are up to date, or share a read, all get the same objects. */
const sizes = new WeakMap<FeedEvent, EventSize>();

/**
 * Returns what a delivery counts for an end user's share: what is sent of it. But events that were read at a node for
 * the user `reader` count at least in full, once for all subscriptions of that user that share the read. Otherwise
 * selecting only ids would let a user read any amount there.
 */
export function deliveryBytes(
  events: readonly FeedEvent[],
  { bodies = 1, headers = 1, maxEvents = events.length }: SentParts = {},
  reader?: string,
): number {
  return events.reduce((sum, event, index) => {
    const size = sizes.getOrInsertComputed(event, measure);
    const sent = index < maxEvents ? size.rest + bodies * size.body + headers * size.headers : 0;
    if (reader === undefined || size.readers?.has(reader) === true) return sum + sent;
    size.readers ??= new Set();
    size.readers.add(reader);
    return sum + Math.max(sent, size.rest + size.body + size.headers);
  }, 0);
}

function measure(event: FeedEvent | MessageEvent): EventSize {
  if (!('message' in event)) return { body: 0, headers: 0, rest: lengthOf(event) };
  const { body, headers, ...others } = event.message;
  return { body: lengthOf(body), headers: lengthOf(headers), rest: lengthOf({ ...event, message: others }) };
}

function lengthOf(value: unknown): number {
  return JSON.stringify(value).length;
}
