import type { Nudge } from '../../../network/wire/messages.ts';

/**
 * Minimum time between two nudges to the same peer, in milliseconds. This limits the nudges to 500 small datagrams per
 * second and adds hardly any latency.
 */
const minGapMs = 2;

/** A nudge that waits. */
interface Waiting {
  readonly origins: Set<string>;
  /** Until this time, the nudge may wait to be merged with later nudges to the same peer. */
  readyMs: number;
}

/** Queues nudges ("origin X has size s") to peers, limits their rate and merges waiting nudges. */
export class NudgeQueue {
  readonly #lastSentMs = new Map<string, number>();
  readonly #waiting = new Map<string, Waiting>();

  /**
   * Queues a nudge to `peer` about `origins`, which can wait until `readyMs`. If another nudge to that peer is due
   * earlier, both are sent then, as one.
   */
  add(peer: string, origins: Iterable<string>, readyMs: number): void {
    const waiting = this.#waiting.getOrInsertComputed(peer, () => ({ origins: new Set(), readyMs }));
    for (const origin of origins) waiting.origins.add(origin);
    waiting.readyMs = Math.min(waiting.readyMs, readyMs);
  }

  /** The time at which the next nudge can be sent; infinite if none waits. */
  get deadlineMs(): number {
    let earliest = Number.POSITIVE_INFINITY;
    for (const [peer, waiting] of this.#waiting) earliest = Math.min(earliest, this.#dueMs(peer, waiting));
    return earliest;
  }

  /** Removes and returns the nudges that can be sent now, with the current sizes. */
  take(flushed: ReadonlyMap<string, number>, maxHeads: number, nowMs: number): { peer: string; nudge: Nudge }[] {
    const due: { peer: string; nudge: Nudge }[] = [];
    for (const [peer, waiting] of this.#waiting) {
      if (this.#dueMs(peer, waiting) > nowMs) continue;
      this.#waiting.delete(peer);
      this.#lastSentMs.set(peer, nowMs);
      // The peer learns the rest from its next pull.
      const heads = [...waiting.origins].sort().slice(0, maxHeads);
      due.push({
        peer,
        nudge: { type: 'nudge', heads: heads.map((origin) => ({ origin, size: flushed.get(origin) ?? 0 })) },
      });
    }
    return due;
  }

  /** Forgets all peers that are not in `peers`. */
  retain(peers: ReadonlySet<string>): void {
    for (const peer of [...this.#lastSentMs.keys(), ...this.#waiting.keys()]) {
      if (peers.has(peer)) continue;
      this.#lastSentMs.delete(peer);
      this.#waiting.delete(peer);
    }
  }

  #dueMs(peer: string, { readyMs }: Waiting): number {
    return Math.max(readyMs, (this.#lastSentMs.get(peer) ?? Number.NEGATIVE_INFINITY) + minGapMs);
  }
}
