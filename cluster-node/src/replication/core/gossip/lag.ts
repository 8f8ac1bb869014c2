/**
 * Milliseconds for which a node that has kept up may stream, before it is treated as far behind. Bursts are shorter.
 */
const graceMs = 5_000;
/** A node has caught up once it has needed no stream for this many milliseconds, in which peers report their logs. */
const calmMs = 2_000;

/**
 * Decides whether a node that streams missing segments is far behind. BFFs stop using such a node, which can change the
 * order of publishes. So a node that returns or joins is far behind at once, but a node that has only fallen behind in
 * a burst is not.
 */
export class Lag {
  #keptUpAtMs = Number.NEGATIVE_INFINITY;
  /** Since when a node that has not kept up has needed no stream. */
  #calmSinceMs: number | undefined;

  /** Call it in each round of gossip. Returns whether this node is far behind. */
  review(
    { isStreaming, hasPeers }: { readonly isStreaming: boolean; readonly hasPeers: boolean },
    nowMs: number,
  ): boolean {
    if (!hasPeers) this.#keptUpAtMs = Number.NEGATIVE_INFINITY;
    const hasKeptUp = nowMs - this.#keptUpAtMs <= graceMs;
    if (isStreaming || !hasPeers) {
      this.#calmSinceMs = undefined;
      return isStreaming && !hasKeptUp;
    }
    this.#calmSinceMs ??= nowMs;
    if (hasKeptUp || nowMs - this.#calmSinceMs >= calmMs) {
      this.#keptUpAtMs = nowMs;
      this.#calmSinceMs = undefined;
    }
    return false;
  }
}
