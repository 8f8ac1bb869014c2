import { covers, decodeToken, type Vector } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import type { TopicAccess } from '@grapevine/shared/identity/topic-access.ts';
import type { FeedKind } from './feed-kinds.ts';
import type { FeedEvent } from './subscription.ts';

/**
 * Topics whose last messages are remembered, about 400 bytes each. If there are more topics, all are forgotten, and
 * subscribers that join with an older token then need a read at a node.
 */
const maxTopics = 50_000;
/**
 * Origins that a subscriber's token may name although the feed has not seen them. Each unknown origin makes every event
 * of that subscriber more expensive.
 */
export const maxUnknownOrigins = 100;

/**
 * How far a feed has got, and which topics had events on the way. That tells whether a subscriber with an older token
 * has missed anything. The messages themselves are not kept: messages may have been erased, replaced or found to be
 * duplicates since, and only nodes know that.
 */
export class FeedPosition<Event extends FeedEvent> {
  readonly #kind: FeedKind<Event>;
  #token: string;
  #vector: Vector;
  /** The position of the feed at which `#ends` was last emptied. `#ends` has recorded every event since. */
  #base: Vector;
  /** Per topic and origin, the size that the origin's log had after the topic's last message in that log. */
  readonly #ends = new Map<string, Map<string, number>>();
  #uncovered: readonly Event[] = [];

  constructor(kind: FeedKind<Event>, token: string) {
    this.#kind = kind;
    this.#token = token;
    this.#vector = decodeToken(token);
    this.#base = this.#vector;
  }

  get token(): string {
    return this.#token;
  }

  /** The last events, if `token` may not cover them yet. A subscriber that joins at `token` needs these events. */
  get uncovered(): readonly Event[] {
    return this.#uncovered;
  }

  /** Advances the position past `events`, to `token`. */
  advance(events: readonly Event[], token: string): void {
    const kind = this.#kind;
    this.#token = token;
    this.#vector = decodeToken(token);
    this.#uncovered = [...this.#uncovered, ...events].filter((one) => one.token === token && !kind.coversItself(one));
    // `#ends` starts again if the new token does not cover `#base`. That happens after logs were closed: tokens then no
    // longer name these logs, and no subscriber could ever cover the base.
    const isComplete = covers(this.#vector, this.#base) && events.every((event) => this.#record(event));
    if (isComplete && this.#ends.size <= maxTopics) return;
    this.#ends.clear();
    this.#base = this.#vector;
  }

  /**
   * Returns a vector that covers all events of `topics` up to this position. A subscriber whose token covers this
   * vector can join the feed.
   */
  required(topics: TopicAccess): Vector {
    if (topics.ranges.some(({ isPrefix }) => isPrefix)) return this.#vector;
    const required = new Map(this.#base);
    for (const { start } of topics.ranges) {
      for (const [origin, size] of this.#ends.get(start) ?? []) {
        required.set(origin, Math.max(size, required.get(origin) ?? 0));
      }
    }
    return required;
  }

  /**
   * Whether `token` names too many origins that the feed has not seen. A read at a node removes the origins of closed
   * logs from a token; unknown origins that remain after the read are probably invented.
   */
  hasTooManyUnknownOrigins(token: string): boolean {
    return [...decodeToken(token).keys()].filter((origin) => !this.#vector.has(origin)).length > maxUnknownOrigins;
  }

  /** Records the event in `#ends`. Returns false if the event does not name its position in a log. */
  #record(event: Event): boolean {
    const position = this.#kind.positionOf(event);
    if (position === undefined) return false;
    const topic = this.#kind.topicOf(event);
    this.#ends.set(topic, (this.#ends.get(topic) ?? new Map<string, number>()).set(position.origin, position.seq + 1));
    return true;
  }
}
