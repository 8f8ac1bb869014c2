import type { Segment } from '../../../log/segment.ts';
import { pushedSegmentBytes } from '../../../network/wire/limits.ts';

/**
 * A peer that has not acknowledged a segment after this many milliseconds gets no more pushes. Such a peer may have
 * missed a push, be slow or be far behind, and pulls at its own pace. Busy peers acknowledge within tens of
 * milliseconds.
 */
const maxLagMs = 250;
/** The most bytes of segments that are kept in memory for pushes. A peer that is missing more has to pull. */
const maxRecentBytes = 256 * 1024;

/** A segment of this node's own log, and the time at which it was on disk. */
interface RecentSegment {
  readonly firstSeq: number;
  readonly size: number;
  readonly bytes: Uint8Array;
  readonly atMs: number;
}

/**
 * Chooses new segments of this node's own log to send to peers that have everything before them. Only the origin
 * pushes, and each segment once, so that hardly any segment arrives twice.
 */
export class Pusher {
  #recent: RecentSegment[] = [];
  #recentBytes = 0;
  /** The size of this node's log after the last segment whose publish waits for other nodes. */
  awaitedSize = 0;
  /**
   * The size of this node's log that each peer was last told. The peer receives or pulls everything up to that size.
   */
  readonly #told = new Map<string, number>();

  /**
   * Adds a segment of this node's own log that is on disk now. `isAwaited` tells whether a publish waits until other
   * nodes have it, too.
   */
  flushed({ firstSeq, head, bytes }: Segment, isAwaited: boolean, nowMs: number): void {
    if (isAwaited) this.awaitedSize = head.size;
    this.#recent.push({ firstSeq, size: head.size, bytes, atMs: nowMs });
    this.#recentBytes += bytes.length;
    for (let oldest = this.#recent[0]; oldest !== undefined; oldest = this.#recent[0]) {
      if (this.#recentBytes <= maxRecentBytes && nowMs - oldest.atMs <= maxLagMs) break;
      this.#recentBytes -= oldest.bytes.length;
      this.#recent.shift();
    }
  }

  /**
   * Returns the segments to include in a nudge that tells `peer` the size of this node's log. `held` is how much of
   * that log the peer has reported. The segments take at most `room` bytes of a datagram. Returns none if the peer has
   * to pull.
   */
  take(peer: string, held: number, room: number, nowMs: number): readonly Uint8Array[] {
    const told = Math.max(held, this.#told.get(peer) ?? 0);
    const size = this.#recent.at(-1)?.size ?? 0;
    this.#told.set(peer, Math.max(told, size));
    const lacking = this.#recent.findIndex((segment) => segment.size > held);
    const first = this.#recent[lacking];
    if (first === undefined || first.firstSeq > held || nowMs - first.atMs > maxLagMs) return [];
    const segments = this.#recent.filter(({ firstSeq }) => firstSeq >= told).map(({ bytes }) => bytes);
    const length = segments.reduce((sum, { length }) => sum + length + pushedSegmentBytes, 0);
    return length <= room ? segments : [];
  }

  /** Whether a publish may wait for the acknowledgement of a peer that has reported `held` entries. */
  isAwaited(held: number): boolean {
    return held < this.awaitedSize;
  }

  /** Forgets all peers that are not in `peers`. */
  retain(peers: ReadonlySet<string>): void {
    for (const peer of this.#told.keys()) if (!peers.has(peer)) this.#told.delete(peer);
  }
}
