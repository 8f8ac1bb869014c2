import { equalBytes } from '@grapevine/shared/encoding/bytes.ts';
import type { SignedHead } from '@grapevine/shared/log/head.ts';
import { Frontier } from '@grapevine/shared/merkle/frontier.ts';
import { hashAt, hashLength } from '@grapevine/shared/merkle/tree-hash.ts';
import type { NodeReader } from '@grapevine/shared/merkle/tree-reader.ts';
import type { NodeRun } from '../../log/grown-tree.ts';
import { treeBeforePrunedRange } from '../../log/pruned-range.ts';
import { isPrunedRange } from '../../log/segment.ts';
import { frontierAt, withLeaves, withSegment } from '../../replication/core/commits/grow-tree.ts';
import { DataCorruption, unlessCorrupted } from '../../store/corruption.ts';
import { sizeOf } from '../../store/head-record.ts';
import type { KeyValue, KeyValueReader } from '../../store/key-value.ts';
import { seqKey, seqOfKey, seqsFrom } from '../../store/keys.ts';
import { type EntryRange, readQuarantined } from '../../store/quarantine.ts';
import { isMisplaced, type LogChecks, prunedRangeAt, storedLeaves, treeOf } from '../../store/stored-log.ts';
import { type FoundSegment, readSegment } from './read-segment.ts';

/** Corruption in a log. */
export type Finding =
  /** The segment that belongs here is missing, or its bytes are corrupted. */
  | ({ readonly kind: 'segment'; readonly reason: string; readonly bytes: Uint8Array | undefined } & EntryRange)
  /** Tree nodes that do not match the entries; `nodes` are the correct nodes. */
  | { readonly kind: 'tree'; readonly origin: string; readonly nodes: readonly NodeRun[] };

/** The result of checking one segment, or the range where a segment is missing. */
export interface ScrubStep {
  readonly findings: readonly Finding[];
  /** Bytes that were read and hashed. */
  readonly bytes: number;
  /** The segment, if it is sound. */
  readonly sound: FoundSegment | undefined;
  /** The segment could be neither confirmed nor refuted, because something before it is corrupted. */
  readonly isInconclusive: boolean;
}

/** Leaves of a corrupted range that are read from the tree one by one. For longer ranges, the upper nodes are used. */
const maxLeavesRead = 4096;

/**
 * Checks one origin's log segment by segment. It computes the tree over the entries again; a segment is sound if this
 * tree has the root that the origin signed. This also tells a corrupted entry from a corrupted tree: whichever of the
 * two leads to a signed root is correct.
 */
export class OriginScrub {
  readonly origin: string;
  readonly #data: KeyValueReader;
  readonly #checks: LogChecks;
  /**
   * Trees over all entries before the next segment. After corruption there are several candidates; the next signed root
   * shows which candidate is correct.
   */
  #candidates: readonly Frontier[];
  /** Whether the only candidate is known to be correct. */
  #isProven: boolean;
  #next: number;
  readonly #end: number | undefined;

  /**
   * Starts with the segment at `from`; entries before it are not verified. Ends at `end`, by default the size in the
   * stored head, which is read at each step.
   */
  constructor(data: KeyValueReader, origin: string, checks: LogChecks, from = 0, end?: number) {
    this.#data = data;
    this.origin = origin;
    this.#checks = checks;
    this.#end = end;
    this.#next = from;
    this.#isProven = from === 0;
    this.#candidates = this.#isProven ? [new Frontier(checks.hash)] : this.#treesBefore(from);
  }

  /** The first entry of the next check. */
  get next(): number {
    return this.#next;
  }

  /** Checks the next segment. Returns undefined at the end of the log. */
  checkNext(): ScrubStep | undefined {
    if (this.#next >= this.#size()) return undefined;
    const firstSeq = this.#next;
    const bytes = this.#data.get('segments', seqKey(this.origin, firstSeq));
    if (bytes !== undefined) return this.#check(firstSeq, bytes);
    const prunedRange = prunedRangeAt(this.#data, this.origin, firstSeq);
    if (prunedRange !== undefined) {
      // Pruning has joined this entry with earlier entries since the last step. The check restarts at the start of
      // their pruned range.
      [this.#next, this.#isProven, this.#candidates] = [prunedRange.firstSeq, false, []];
      return this.#check(prunedRange.firstSeq, prunedRange.bytes);
    }
    const known = readQuarantined(this.#data, this.origin, firstSeq);
    const step = this.#reject(firstSeq, undefined, 'It is missing.');
    return known !== undefined && known.repairedMs === undefined ? nothingNew : step;
  }

  #size(): number {
    return this.#end ?? sizeOf(this.#data, this.origin);
  }

  #check(firstSeq: number, bytes: Uint8Array): ScrubStep {
    let found: FoundSegment;
    try {
      found = readSegment(this.origin, firstSeq, bytes, this.#checks.hash);
      if (!this.#checks.verifier.verify(found.segment.head))
        return this.#reject(firstSeq, bytes, 'Its signature is not valid.');
    } catch (error) {
      if (error instanceof DataCorruption) return this.#reject(firstSeq, bytes, error.message);
      throw error;
    }
    const { segment } = found;
    const { head } = segment;
    const { hash } = this.#checks;
    // A pruned range contains the hashes of the tree before it, so it can be checked even after earlier corruption.
    const candidates =
      isPrunedRange(segment) && !this.#isProven ? [treeBeforePrunedRange(hash, segment)] : this.#candidates;
    for (const candidate of candidates) {
      const grown = withSegment(hash, candidate, found);
      if (grown === undefined) continue;
      this.#candidates = [grown.frontier];
      this.#isProven = true;
      this.#next = head.size;
      const findings = [...this.#compare(grown.nodes), ...this.#strays(firstSeq, head.size)];
      if (firstSeq === 0) findings.push(...this.#straysAfterEnd());
      return { findings, bytes: bytes.length, sound: found, isInconclusive: false };
    }
    if (this.#isProven || isPrunedRange(segment) || this.#treeMatches(head)) {
      return this.#reject(firstSeq, bytes, 'Its entries do not match the root in its signed head.');
    }
    this.#candidates = [
      ...this.#candidates.slice(0, 1).map((candidate) => withLeaves(candidate, found.leafHashes).frontier),
      ...this.#treesBefore(head.size),
    ];
    this.#next = head.size;
    return { findings: [], bytes: bytes.length, sound: undefined, isInconclusive: true };
  }

  /**
   * Records whose keys fall inside the sound segment from `firstSeq` to `end`. Their keys are corrupted; nothing is
   * missing from the log there.
   */
  #strays(firstSeq: number, end: number): Finding[] {
    const { origin } = this;
    if (firstSeq + 1 === end) return [];
    const inside = this.#data.range('segments', { from: seqKey(origin, firstSeq + 1), to: seqKey(origin, end) });
    return Array.from(inside, (record) => strayFinding(origin, record, 'Another segment covers it.'));
  }

  /** Records whose corrupted keys lie beyond the log. A pass looks for them first, because a busy log keeps growing. */
  #straysAfterEnd(): Finding[] {
    const { origin } = this;
    const later = Iterator.from(this.#data.range('segments', seqsFrom(origin, this.#size())));
    return Array.from(later.filter(isMisplaced), (record) => strayFinding(origin, record, 'It lies beyond its log.'));
  }

  /** Whether the leaves in the stored tree, unlike the leaves of the segment, lead to the root of its head. */
  #treeMatches({ size, root }: SignedHead): boolean {
    const stored = this.#leavesInTree(this.#next, size);
    return (
      stored !== undefined &&
      this.#candidates.some((candidate) => equalBytes(withLeaves(candidate, stored).frontier.root(), root))
    );
  }

  /**
   * Finds everything corrupted up to the next segment. A misplaced record does not end the range: its key may lie in
   * the middle of a segment, and no copy would then match.
   */
  #reject(firstSeq: number, bytes: Uint8Array | undefined, reason: string): ScrubStep {
    const { origin } = this;
    const findings: Finding[] = [];
    let endSeq = this.#size();
    for (const record of this.#data.range('segments', seqsFrom(origin, firstSeq + 1))) {
      if (!isMisplaced(record)) {
        endSeq = seqOfKey(record[0]);
        break;
      }
      findings.push(strayFinding(origin, record, 'It belongs to another place.'));
    }
    this.#bridge(endSeq);
    findings.push({ kind: 'segment', origin, firstSeq, endSeq, bytes, reason });
    return { findings, bytes: bytes?.length ?? 0, sound: undefined, isInconclusive: false };
  }

  /** Continues at `end`, with the leaves that the stored tree has for the entries in between. */
  #bridge(end: number): void {
    const stored = this.#leavesInTree(this.#next, end);
    const bridged =
      stored === undefined
        ? []
        : this.#candidates.slice(0, 1).map((candidate) => withLeaves(candidate, stored).frontier);
    this.#candidates = [...bridged, ...this.#treesBefore(end)];
    this.#isProven = false;
    this.#next = end;
  }

  #leavesInTree(from: number, end: number): Uint8Array | undefined {
    if (end - from > maxLeavesRead) return undefined;
    const range = { origin: this.origin, firstSeq: from, endSeq: end };
    const leaves = Array.from(storedLeaves(this.#data, range), ([, hash]) => hash);
    return leaves.length === end - from ? new Uint8Array(Buffer.concat(leaves)) : undefined;
  }

  #treesBefore(size: number): Frontier[] {
    return unlessCorrupted(() => [frontierAt(this.#checks.hash, treeOf(this.#data, this.origin), size)]) ?? [];
  }

  /** Finds the nodes that are missing or different in the stored tree. */
  #compare(nodes: readonly NodeRun[]): Finding[] {
    const tree = treeOf(this.#data, this.origin);
    const wrong = nodes.flatMap((run) => differing(tree, run));
    return wrong.length === 0 ? [] : [{ kind: 'tree', origin: this.origin, nodes: wrong }];
  }
}

const nothingNew: ScrubStep = { findings: [], bytes: 0, sound: undefined, isInconclusive: false };

/**
 * The finding for a record with a corrupted key. The record is only removed, because nothing is missing from the log
 * there.
 */
export function strayFinding(origin: string, [key, bytes]: KeyValue, reason: string): Finding {
  const at = seqOfKey(key);
  return { kind: 'segment', origin, firstSeq: at, endSeq: at, bytes, reason };
}

function differing(tree: NodeReader, { level, first, hashes }: NodeRun): NodeRun[] {
  const wrong: NodeRun[] = [];
  for (let i = 0; i < hashes.length / hashLength; i++) {
    const expected = hashAt(hashes, i);
    const stored = unlessCorrupted(() => tree.node(level, first + i));
    if (stored === undefined || !equalBytes(stored, expected))
      wrong.push({ level, first: first + i, hashes: expected });
  }
  return wrong;
}
