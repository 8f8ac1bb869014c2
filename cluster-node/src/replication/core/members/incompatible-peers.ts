/** The most incompatible peers that are remembered: far more than one rolling upgrade leaves behind. */
const maxPeers = 64;
/**
 * Time after the last message for which a peer is listed, in milliseconds. After that, the peer is gone or has been
 * upgraded.
 */
const memoryMs = 60_000;

/** Nodes that have the cluster's key, but use a protocol version that this node does not support. */
export class IncompatiblePeers {
  /** By origin. The peer with the most recent message is last. */
  readonly #peers = new Map<string, { readonly version: number; readonly heardMs: number }>();

  /** Records a message. Returns whether the sender is new. A peer that uses several versions is listed once. */
  note(origin: string, version: number, nowMs: number): boolean {
    const isNews = !this.#peers.delete(origin);
    this.#peers.set(origin, { version, heardMs: nowMs });
    this.#forget(nowMs);
    return isNews;
  }

  /** Returns the peers with recent messages. */
  list(nowMs: number): readonly { readonly origin: string; readonly version: number }[] {
    this.#forget(nowMs);
    return [...this.#peers].map(([origin, { version }]) => ({ origin, version }));
  }

  #forget(nowMs: number): void {
    for (const [origin, { heardMs }] of this.#peers) {
      if (this.#peers.size <= maxPeers && nowMs - heardMs <= memoryMs) break;
      this.#peers.delete(origin);
    }
  }
}
