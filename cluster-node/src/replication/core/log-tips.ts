import { equalBytes } from '@grapevine/shared/log/bytes.ts';
import type { HeadVerifier, SignedHead } from '@grapevine/shared/log/head.ts';
import { Frontier } from '@grapevine/shared/merkle/frontier.ts';
import { peaks } from '@grapevine/shared/merkle/geometry.ts';
import type { TreeHash } from '@grapevine/shared/merkle/tree-hash.ts';
import { damaged } from '../../storage/store/damage.ts';
import type { CheckedSegment, NodeRun } from '../../storage/store/log-store.ts';
import { checkSegmentContent, leavesOf, type Segment } from '../wire/segment.ts';
import type { ErasureGuard } from './erasure-guard.ts';
import type { LogReader } from './ports.ts';

/** The result of adding a received segment. */
export type Extension =
  | { readonly kind: 'extended'; readonly checked: CheckedSegment }
  /** This node already has all of its entries. */
  | { readonly kind: 'known' }
  /** Entries before it are missing. */
  | { readonly kind: 'early' }
  /** It may be what its origin wrote, but bodies are missing that other nodes should still have. */
  | { readonly kind: 'withheld' }
  /** It does not continue this node's copy of the log. */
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

  constructor(hash: TreeHash, verifier: HeadVerifier, log: LogReader, erasures: Pick<ErasureGuard, 'allows'>) {
    this.#hash = hash;
    this.#verifier = verifier;
    this.#log = log;
    this.#erasures = erasures;
    for (const head of log.heads()) this.#tips.set(head.origin, this.#frontierOf(head));
  }

  /** Returns the number of entries of `origin`, including those on their way to disk. */
  size(origin: string): number {
    return this.#tips.get(origin)?.size ?? 0;
  }

  /** Verifies a segment that the node with the origin `sender` sent, and adds it if it continues its log. */
  extend(segment: Segment, sender: string): Extension {
    const size = this.size(segment.origin);
    if (segment.head.size <= size) return { kind: 'known' };
    // While a log is being replaced, it is unknown where it will end.
    if (segment.firstSeq > size || this.#held.has(segment.origin)) return { kind: 'early' };
    if (segment.firstSeq < size) return { kind: 'refused', reason: 'overlap' };
    const content = checkSegmentContent(segment);
    if (content === undefined) return { kind: 'refused', reason: 'bad-content' };
    const { frontier, leafHashes, nodes } = this.grow(segment.origin, segment.records);
    if (!equalBytes(frontier.root(), segment.head.root)) return { kind: 'refused', reason: 'bad-root' };
    if (!this.#verifier.verify(segment.head)) return { kind: 'refused', reason: 'bad-signature' };
    if (!this.#erasures.allows(segment, sender)) return { kind: 'withheld' };
    this.advance(segment.origin, frontier);
    return { kind: 'extended', checked: { segment, entries: content, leafHashes, nodes } };
  }

  /** Returns the tree of `origin` with more records. It takes effect with `advance`. */
  grow(origin: string, records: Segment['records']): { frontier: Frontier; leafHashes: Uint8Array; nodes: NodeRun[] } {
    const frontier = this.#tips.get(origin)?.clone() ?? new Frontier(this.#hash);
    const leafHashes = leavesOf(this.#hash, records);
    const nodes: NodeRun[] = [];
    frontier.append(leafHashes, (level, first, hashes) => nodes.push({ level, first, hashes }));
    return { frontier, leafHashes, nodes };
  }

  advance(origin: string, frontier: Frontier): void {
    this.#tips.set(origin, frontier);
  }

  /** Accepts no segments of `origin` until `replace` is called. */
  hold(origin: string): void {
    this.#held.add(origin);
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

  #frontierOf(head: SignedHead): Frontier {
    const reader = this.#log.tree(head.origin);
    const hashes = peaks(head.size).map(({ level, index }) => reader.node(level, index));
    const frontier = Frontier.fromPeaks(this.#hash, head.size, hashes);
    if (equalBytes(frontier.root(), head.root)) return frontier;
    // Continuing from here would fork the node's own log and reject valid segments of others.
    throw damaged(`The stored tree of ${head.origin} does not match its head.`, { origin: head.origin });
  }
}
