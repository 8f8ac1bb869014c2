/**
 * The most topics whose last write is remembered, about 150 bytes each. If there are more, every topic is treated as
 * just written.
 */
const maxTopics = 10_000;
/** Time in milliseconds after which all nodes usually have a write. */
const spreadMs = 1_000;

/** How a write ended. */
export interface WriteEnd {
  /** Base URL of the node that accepted the write; undefined if that is not known. */
  readonly node: string | undefined;
  /** Monotonic time. */
  readonly atMs: number;
}

interface OwnWrite extends WriteEnd {
  readonly number: number;
}

/**
 * Numbers the writes of this service, so that a response that was read before a write is never served from a cache
 * after that write.
 */
export class OwnWrites {
  /** The last write to each topic. */
  readonly #last = new Map<string, OwnWrite>();
  /** The last write to topics that are not in the map. */
  #lastOfOthers: OwnWrite | undefined;
  #latest: OwnWrite | undefined;

  /** Writes that have ended so far. */
  get count(): number {
    return this.#latest?.number ?? 0;
  }

  /**
   * Call this when a write has ended, even if it failed: nodes may have accepted it nevertheless. Omit `topics` if they
   * are not known; the write then applies to every topic.
   */
  add(end: WriteEnd, topics?: Iterable<string>): void {
    this.#latest = { ...end, number: this.count + 1 };
    for (const topic of topics ?? []) this.#last.set(topic, this.#latest);
    if (topics !== undefined && this.#last.size <= maxTopics) return;
    this.#last.clear();
    this.#lastOfOthers = this.#latest;
  }

  /** Whether there were writes to `topic` since the property `count` had the value of the argument `count`. */
  hasSince(topic: string, count: number): boolean {
    return (this.#to(topic)?.number ?? 0) > count;
  }

  /**
   * Returns the node that accepted the last write to `topic`, or to any topic if `topic` is undefined. Returns
   * undefined once the other nodes probably have that write too.
   */
  nodeWith(topic: string | undefined, nowMs: number): string | undefined {
    const write = topic === undefined ? this.#latest : this.#to(topic);
    return write !== undefined && nowMs - write.atMs < spreadMs ? write.node : undefined;
  }

  #to(topic: string): OwnWrite | undefined {
    return this.#last.get(topic) ?? this.#lastOfOthers;
  }
}
