import { DecodeError } from '@grapevine/shared/encoding/decode-error.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { decodeSegment, type Segment } from '../../log/segment.ts';
import type { CopySource } from '../../log/segment-copies.ts';
import { frontierAt, withSegment } from '../../replication/core/commits/grow-tree.ts';
import { DataCorruption } from '../../store/corruption.ts';
import type { KeyValueReader } from '../../store/key-value.ts';
import type { CheckedSegment } from '../../store/log-store.ts';
import { type LogChecks, treeOf } from '../../store/stored-log.ts';
import { type FoundSegment, readSegment } from '../corruption/read-segment.ts';
import { requireSegment } from './cut-log.ts';

/** The start of the other branch of a forked log. */
export interface Branch {
  /** Number of common entries before the branch. Both logs have a segment boundary there. */
  readonly size: number;
  /** The other branch's segments after that, up to the first entry that differs. */
  readonly segments: readonly CheckedSegment[];
}

export interface BranchPoint {
  readonly origin: string;
  /** The first entry that differs. */
  readonly seq: number;
  /** Name of the member that has the other history. */
  readonly peer: string;
}

/**
 * Fetches the start of the other branch. Checks that every segment continues this node's own entries and leads to a
 * head that the origin signed. Throws `UPSTREAM_FAILED` if the peer returns no such segments, and `DataCorruption` if
 * this node's own log cannot be read.
 */
export async function fetchBranch(
  data: KeyValueReader,
  point: BranchPoint,
  source: CopySource,
  checks: LogChecks,
): Promise<Branch> {
  const { origin, seq } = point;
  let { firstSeq: size } = requireSegment(data, origin, seq);
  let first = await fetchSegment(point, size, source);
  // The two logs may have different segment boundaries, even before the branch.
  while (first.firstSeq < size) {
    size = requireSegment(data, origin, first.firstSeq).firstSeq;
    first = await fetchSegment(point, size, source);
  }
  let tree = frontierAt(checks.hash, treeOf(data, origin), size);
  const segments: CheckedSegment[] = [];
  for (let next = first; ; next = await fetchSegment(point, next.head.size, source)) {
    const found = readAs(point, tree.size, next, checks);
    const grown = withSegment(checks.hash, tree, found);
    if (grown === undefined) throw invalid(point, `entry ${next.firstSeq} does not continue the log`);
    if (!checks.verifier.verify(next.head))
      throw invalid(point, `the head at ${next.head.size} is not signed by its origin`);
    segments.push({ ...found, nodes: grown.nodes });
    tree = grown.frontier;
    if (next.head.size > seq) return { size, segments };
  }
}

async function fetchSegment({ origin, peer }: BranchPoint, seq: number, source: CopySource): Promise<Segment> {
  for await (const copy of source(origin, seq, peer)) {
    if ('refusal' in copy) throw new GrapevineError('UPSTREAM_FAILED', copy.refusal);
    try {
      return decodeSegment(copy.bytes);
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error;
      throw invalid({ origin, peer }, error.message);
    }
  }
  throw new GrapevineError('UPSTREAM_FAILED', `Node ${peer} cannot be reached.`);
}

function readAs(point: BranchPoint, firstSeq: number, segment: Segment, { hash }: LogChecks): FoundSegment {
  try {
    return readSegment(point.origin, firstSeq, segment.bytes, hash);
  } catch (error) {
    if (!(error instanceof DataCorruption)) throw error;
    throw invalid(point, error.message);
  }
}

function invalid({ origin, peer }: Pick<BranchPoint, 'origin' | 'peer'>, what: string): GrapevineError {
  return new GrapevineError('UPSTREAM_FAILED', `Node ${peer} sent an invalid segment for origin ${origin}: ${what}.`);
}
