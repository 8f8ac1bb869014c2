import type { RelayEvent, RelayUpdate } from '@grapevine/shared/contracts/cluster/relay.ts';
import type { Clock, Timer } from '@grapevine/shared/ports/clock.ts';
import { ListCopies } from './list-copies.ts';

/** Shortest time between two lists of a topic for one BFF, in milliseconds. The changes in between share one list. */
const pauseMs = 50;

/** The stream to a BFF. */
export interface Follower {
  /** Whether so much waits to be sent that nothing may be added. */
  isFull(): boolean;
  send(event: RelayEvent): void;
  end(): void;
}

interface Following {
  readonly follower: Follower;
  /** Topics whose members the follower has yet to get. */
  readonly due: Set<string>;
  /** Runs while lists have to wait. */
  pause?: Timer | undefined;
}

/**
 * Passes signals and members on to the BFFs that watch their topics. Everything is in memory, and no timer runs without
 * lists. A slow follower misses signals, and gets the members later.
 */
export class Relay {
  readonly #clock: Clock;
  /** The open stream of each BFF, by the BFF's `source` id. */
  readonly #following = new Map<string, Following>();
  readonly #copies = new ListCopies((source, topic) => this.#following.get(source)?.due.add(topic));
  #expiry: Timer | undefined;
  #isClosed = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The number of lists that this node has a copy of. */
  get size(): number {
    return this.#copies.size;
  }

  /** Returns whether this node has the copy that the update belongs to. Throws `OVERLOADED`. */
  update(update: RelayUpdate): boolean {
    const hasCopy = this.#copies.update(update, this.#clock.monotonicMs());
    for (const signal of update.signals) {
      for (const watcher of this.#copies.watchersOf(signal.topic)) {
        const follower = this.#following.get(watcher)?.follower;
        if (follower?.isFull() === false) follower.send({ type: 'signal', source: update.source, ...signal });
      }
    }
    this.#afterChange();
    return hasCopy;
  }

  /**
   * Sends the events of a source to `follower`, instead of an earlier follower, until the returned function is called.
   */
  follow(source: string, follower: Follower): () => void {
    this.#following.get(source)?.follower.end();
    const following: Following = { follower, due: new Set(this.#copies.watchedBy(source)) };
    this.#following.set(source, following);
    this.#sendMembers(following);
    return () => {
      following.pause?.close();
      if (this.#following.get(source) === following) this.#following.delete(source);
    };
  }

  /** Ends all streams. Their BFFs follow other nodes. */
  close(): void {
    this.#isClosed = true;
    this.#expiry?.close();
    for (const { follower } of this.#following.values()) follower.end();
  }

  #afterChange(): void {
    for (const following of this.#following.values()) this.#sendMembers(following);
    if (this.#isClosed || this.#expiry !== undefined || this.#copies.size === 0) return;
    const expire = (): void => {
      this.#expiry = undefined;
      this.#copies.expire(this.#clock.monotonicMs());
      this.#afterChange();
    };
    const delayMs = Math.max(0, this.#copies.nextExpiryMs - this.#clock.monotonicMs());
    this.#expiry = this.#clock.setTimer(expire, delayMs).unref();
  }

  #sendMembers(following: Following): void {
    const { follower, due } = following;
    if (following.pause !== undefined || due.size === 0) return;
    for (const topic of due) {
      if (follower.isFull()) break;
      due.delete(topic);
      follower.send({ type: 'members', topic, ...this.#copies.membersOf(topic) });
    }
    following.pause = this.#clock.setTimer(() => {
      following.pause = undefined;
      this.#sendMembers(following);
    }, pauseMs);
  }
}
