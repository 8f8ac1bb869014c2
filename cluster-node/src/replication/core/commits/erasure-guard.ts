import { hlcMs } from '@grapevine/shared/log/hlc.ts';
import { isPrunedRange, type Segment, segmentFirstHlc } from '../../../log/segment.ts';
import type { Now } from '../ports.ts';

/**
 * Time for which other peers are asked for missing bodies that no retention rule explains, in milliseconds. In this
 * time, every peer that is ahead gets its turn. After that, the bodies are treated as erased everywhere.
 */
const timeoutMs = 10_000;
/**
 * Once this node has waited `timeoutMs` for the bodies of an origin, it accepts more incomplete segments of that origin
 * without waiting. The node waits again if no such segment has been offered for this time, in milliseconds.
 */
const forgetAfterMs = 60_000;
/**
 * Maximum number of origins to wait for. Beyond this limit, the wait restarts for the origin that was offered least
 * recently.
 */
const maxWaiting = 1_024;

/** When incomplete segments of an origin were offered. */
interface Offered {
  readonly sinceMs: number;
  lastMs: number;
}

/**
 * Decides whether to accept a segment with erased entries. The hashes prove that its content is genuine, but not that
 * the bodies are erased everywhere. A peer could withhold the bodies, and this node would then be counted as a replica
 * of messages that it does not have. The guard accepts:
 *
 * - entries that are older than the lowest age in this node's retention rules, because every node may erase them;
 * - segments that come from the node that wrote them;
 * - if that node is unreachable, segments that no peer has sent in full within `timeoutMs`, because the log could not
 *   grow otherwise.
 *
 * Entries whose bodies the archive has lost come with fields that no hash covers, so their age does not count. A pruned
 * range is treated as old only if this node could have pruned it too.
 */
export class ErasureGuard {
  readonly #smallestAgeMs: number;
  readonly #pruneAfterMs: number;
  readonly #isReachable: (origin: string) => boolean;
  readonly #offered = new Map<string, Offered>();
  #now: Now = { wallMs: 0, monotonicMs: 0 };

  /**
   * `smallestAgeMs`: infinite if no rule has an age. `isReachable`: whether the node with this origin can be reached.
   * `pruneAfterMs`: infinite if this node does not prune.
   */
  constructor(
    smallestAgeMs: number,
    isReachable: (origin: string) => boolean,
    pruneAfterMs = Number.POSITIVE_INFINITY,
  ) {
    this.#pruneAfterMs = pruneAfterMs;
    this.#smallestAgeMs = smallestAgeMs;
    this.#isReachable = isReachable;
  }

  /** Sets the time for the next decisions. */
  advance(now: Now): void {
    this.#now = now;
  }

  /** Whether to accept a segment from the origin `sender`. The segment has been verified otherwise. */
  allows(segment: Segment, sender: string): boolean {
    if (isPrunedRange(segment) && segment.origin !== sender) {
      const ageMs = this.#now.wallMs - hlcMs(segment.head.hlc);
      return ageMs > Math.max(this.#smallestAgeMs, this.#pruneAfterMs) || this.#hasWaited(segment.origin);
    }
    const last = segment.records.findLastIndex(({ kind }) => kind !== 'entry');
    if (last === -1 || segment.origin === sender) return true;
    if (segment.records.some(({ kind }) => kind === 'archived')) return this.#hasWaited(segment.origin);
    const ageMs = this.#now.wallMs - hlcMs(segmentFirstHlc(segment) + BigInt(last));
    return ageMs > this.#smallestAgeMs || this.#hasWaited(segment.origin);
  }

  #hasWaited(origin: string): boolean {
    if (this.#isReachable(origin)) return false;
    const nowMs = this.#now.monotonicMs;
    const known = this.#offered.get(origin);
    const isFresh = known === undefined || nowMs - known.lastMs > forgetAfterMs;
    const offered = isFresh ? { sinceMs: nowMs, lastMs: nowMs } : known;
    offered.lastMs = nowMs;
    // Move the origin to the end, so that the first origin is the least recently offered.
    this.#offered.delete(origin);
    this.#offered.set(origin, offered);
    const [oldest] = this.#offered.keys();
    if (this.#offered.size > maxWaiting && oldest !== undefined) this.#offered.delete(oldest);
    return nowMs - offered.sinceMs >= timeoutMs;
  }
}
