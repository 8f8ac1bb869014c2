import { equalBytes } from '@grapevine/shared/encoding/bytes.ts';
import type { HeadVerifier, SignedHead } from '@grapevine/shared/log/head.ts';
import { Frontier } from '@grapevine/shared/merkle/frontier.ts';
import type { TreeHash } from '@grapevine/shared/merkle/tree-hash.ts';
import type { NodeRun } from '../../../log/grown-tree.ts';
import { joinPrunedRanges, treeBeforePrunedRange } from '../../../log/pruned-range.ts';
import {
  checkSegmentContent,
  decodeReceived,
  isPrunedRange,
  leavesOf,
  type PrunedRange,
  type Segment,
} from '../../../log/segment.ts';
import { corrupted } from '../../../store/corruption.ts';
import type { CheckedSegment } from '../../../store/log-store.ts';
import type { LogReader } from '../ports.ts';
import { unlessClosed } from '../unless-closed.ts';
import type { ErasureGuard } from './erasure-guard.ts';
import { frontierAt, withLeaves, withSegment } from './grow-tree.ts';

/** The result of adding a received segment. */
export type Extension =
  | { readonly kind: 'extended'; readonly checked: CheckedSegment }
  /** This node already has all entries of the segment. */
  | { readonly kind: 'known' }
  /** Entries before the segment are missing. */
  | { readonly kind: 'early' }
  /**
   * The segment may be what its origin wrote, but it is missing bodies that this node or other nodes may still have.
   */
  | { readonly kind: 'withheld' }
  /** The segment does not continue this node's copy of the log. */
  | { readonly kind: 'refused'; readonly reason: RefusalReason };

export type RefusalReason = 'bad-signature' | 'bad-root' | 'bad-content' | 'overlap';

/**
 * The end of every log, including entries that are on their way to disk. A segment is accepted only after its
 * signature, sequence and root have been verified against everything before it.
 */
export class LogTips {
  readonly #hash: TreeHash;
  readonly #verifier: HeadVerifier;
  readonly #log: LogReader;
  readonly #erasures: Pick<ErasureGuard, 'allows'>;
  readonly #tips = new Map<string, Frontier>();
  /** Origins whose logs are being replaced. */
  readonly #held = new Set<string>();
  /** See `overtaken`. */
  readonly #overtaken = new Map<string, PrunedRange>();

  constructor(hash: TreeHash, verifier: HeadVerifier, log: LogReader, erasures: Pick<ErasureGuard, 'allows'>) {
    this.#hash = hash;
    this.#verifier = verifier;
    this.#log = log;
    this.#erasures = erasures;
    for (const head of log.heads()) this.#tips.set(head.origin, this.#frontierOf(head));
  }

  /** Returns the number of entries of `origin`, including entries on their way to disk. */
  size(origin: string): number {
    return this.#tips.get(origin)?.size ?? 0;
  }

  /**
   * By origin, a verified pruned range from a peer that begins before this node's copy of the log ends, and ends after
   * it: for example, the peer has pruned entries 0 to 99, and this node has 0 to 49. Nothing proves that this node's
   * last entries are part of such a pruned range, so the range is accepted only once those entries are pruned here too.
   */
  get overtaken(): ReadonlyMap<string, PrunedRange> {
    return this.#overtaken;
  }

  /**
   * Verifies a segment that the node with the origin `sender` sent, and adds the segment if it continues the log of its
   * origin.
   */
  extend(segment: Segment, sender: string): Extension {
    const size = this.size(segment.origin);
    if (segment.head.size <= size) return { kind: 'known' };
    // While a log is being replaced, it is unknown where it will end.
    if (segment.firstSeq > size || this.#held.has(segment.origin)) return { kind: 'early' };
    const overlaps = segment.firstSeq < size;
    if (overlaps && !isPrunedRange(segment)) return { kind: 'refused', reason: 'overlap' };
    const content = checkSegmentContent(segment);
    if (content === undefined) return { kind: 'refused', reason: 'bad-content' };
    const leafHashes = leavesOf(this.#hash, segment.records);
    const before =
      overlaps && isPrunedRange(segment) ? treeBeforePrunedRange(this.#hash, segment) : this.#tipOf(segment.origin);
    const grown = withSegment(this.#hash, before, { segment, leafHashes });
    if (grown === undefined) return { kind: 'refused', reason: 'bad-root' };
    if (!this.#verifier.verify(segment.head)) return { kind: 'refused', reason: 'bad-signature' };
    if (!this.#erasures.allows(segment, sender)) return { kind: 'withheld' };
    const obstacle = overlaps && isPrunedRange(segment) ? this.#obstacleTo(segment) : undefined;
    if (obstacle !== undefined) return obstacle;
    this.advance(segment.origin, grown.frontier);
    return { kind: 'extended', checked: { segment, entries: content, leafHashes, nodes: grown.nodes } };
  }

  /** Returns the tree of `origin` with more records. The new tree takes effect with `advance`. */
  grow(origin: string, records: Segment['records']): { frontier: Frontier; leafHashes: Uint8Array; nodes: NodeRun[] } {
    const leafHashes = leavesOf(this.#hash, records);
    const { frontier, nodes } = withLeaves(this.#tipOf(origin), leafHashes);
    return { frontier, leafHashes, nodes };
  }

  advance(origin: string, frontier: Frontier): void {
    this.#tips.set(origin, frontier);
    const prunedRange = this.#overtaken.get(origin);
    if (prunedRange !== undefined && prunedRange.head.size <= frontier.size) this.#overtaken.delete(origin);
  }

  /** Accepts no segments of `origin` until `replace` is called. */
  hold(origin: string): void {
    this.#held.add(origin);
    this.#overtaken.delete(origin);
  }

  /** Continues the log of `origin` from this flushed head, or from the start if there is none. */
  replace(origin: string, head: SignedHead | undefined): void {
    this.#held.delete(origin);
    this.#tips.delete(origin);
    if (head !== undefined) this.#tips.set(origin, this.#frontierOf(head));
  }

  /** Returns to the flushed state after a failed commit. Everything that was built on that commit is invalid. */
  rollBack(): void {
    this.#tips.clear();
    for (const head of this.#log.heads()) this.#tips.set(head.origin, this.#frontierOf(head));
  }

  #tipOf(origin: string): Frontier {
    return this.#tips.get(origin) ?? new Frontier(this.#hash);
  }

  /** Returns why a pruned range that starts before the end of its log cannot be appended, or undefined if it can. */
  #obstacleTo(prunedRange: PrunedRange): Extension | undefined {
    const stored = unlessClosed(() => this.#log.segmentsFrom(prunedRange.origin, prunedRange.firstSeq, 1));
    if (stored === undefined) return { kind: 'early' };
    const [bytes] = stored;
    const own = bytes && decodeReceived(bytes);
    if (isPrunedRange(own) && own.head.size === this.size(prunedRange.origin)) {
      return joinPrunedRanges(this.#hash, own, prunedRange) === undefined
        ? { kind: 'refused', reason: 'bad-root' }
        : undefined;
    }
    this.#overtaken.set(prunedRange.origin, prunedRange);
    return { kind: 'withheld' };
  }

  #frontierOf(head: SignedHead): Frontier {
    const frontier = frontierAt(this.#hash, this.#log.tree(head.origin), head.size);
    if (equalBytes(frontier.root(), head.root)) return frontier;
    // Continuing from here would fork the node's own log and reject valid segments of other nodes.
    throw corrupted(`The stored tree of ${head.origin} does not match its head.`, { origin: head.origin });
  }
}
