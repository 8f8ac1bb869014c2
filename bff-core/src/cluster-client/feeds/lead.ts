import {
  covers,
  decodeToken,
  isClosing,
  joinTokens,
  type Vector,
} from '@grapevine/shared/contracts/positions/consistency-token.ts';
import type { FeedKind } from './feed-kinds.ts';
import type { FeedEvent } from './subscription.ts';

/**
 * The *lead* of subscribers that are ahead of the feed: what their token covers and the feed has not reached yet.
 * Subscribers with the same token share one instance for a batch of events.
 */
export class Lead<Event extends FeedEvent> {
  readonly #kind: FeedKind<Event>;
  readonly #vector: Vector;
  readonly #reached = new Map<string, boolean>();
  readonly #adapted = new Map<Event, Event>();

  constructor(kind: FeedKind<Event>, token: string) {
    this.#kind = kind;
    this.#vector = decodeToken(token);
  }

  /** Whether a feed at `token` has every event that these subscribers have. */
  endsAt(token: string): boolean {
    return this.#reached.getOrInsertComputed(token, () => covers(decodeToken(token), this.#vector));
  }

  /**
   * Whether these subscribers' token has a closing that the feed at `token` has not reached. A closing is one item of a
   * token that stands for several closed logs; see `closingPrefix`. The feed may still send entries of these logs, and
   * could not skip them as duplicates, because only nodes know which entries a closing stands for.
   */
  hasClosingBeyond(token: string): boolean {
    if (this.endsAt(token)) return false;
    return !covers(decodeToken(token), new Map([...this.#vector].filter(([origin]) => isClosing(origin))));
  }

  /** Returns the events that these subscribers do not have yet, with tokens that cover the lead too. */
  unseen(events: readonly Event[]): readonly Event[] {
    return events.filter((event) => !this.#kind.isCovered(event, this.#vector)).map((event) => this.#adapt(event));
  }

  #adapt(event: Event): Event {
    if (this.endsAt(event.token)) return event;
    return this.#adapted.getOrInsertComputed(event, () => ({ ...event, token: joinTokens(event.token, this.#vector) }));
  }
}
