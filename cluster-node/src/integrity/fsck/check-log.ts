import { isDeepStrictEqual } from 'node:util';
import { equalBytes, toHex } from '@grapevine/shared/encoding/bytes.ts';
import type { SignedHead } from '@grapevine/shared/log/head.ts';
import { emptyRoot, hashLength } from '@grapevine/shared/merkle/tree-hash.ts';
import { segmentFirstHlc } from '../../log/segment.ts';
import { hashesInTile, leavesOfTile } from '../../log/tiles.ts';
import { unlessCorrupted } from '../../store/corruption.ts';
import { readHead, sizeOf } from '../../store/head-record.ts';
import type { KeyValueReader } from '../../store/key-value.ts';
import { ordinalKey, originKey, seqLimit, seqOfKey, seqsDownFrom, tileOfKey, tilesOf } from '../../store/keys.ts';
import { listQuarantined, type Quarantined } from '../../store/quarantine.ts';
import { decodeStoredSegment, type LogChecks, treeOf } from '../../store/stored-log.ts';
import { type Finding, OriginScrub } from '../corruption/origin-scrub.ts';
import type { FoundSegment } from '../corruption/read-segment.ts';
import type { Problems } from './problems.ts';

export interface OriginReport {
  readonly origin: string;
  /** Number of entries up to the end of the last sound segment. */
  readonly size: number;
  /** Root over their leaf hashes, in hex. It matches the raw entries and is signed by the origin. */
  readonly root: string;
  /** Number of sound segments. */
  readonly segments: number;
  /** Number of entries in missing, corrupted or quarantined segments. */
  readonly unread: number;
}

/**
 * Checks one origin's log: first every segment against the tree over the raw entries and its signed head, then the
 * stored tree and head. Calls `onSegment` for each sound segment.
 */
export function checkLog(
  data: KeyValueReader,
  origin: string,
  checks: LogChecks,
  problems: Problems,
  onSegment: (found: FoundSegment) => void,
): OriginReport {
  const scrub = new OriginScrub(data, origin, checks, 0, endOf(data, origin));
  let segments = 0;
  let unread = 0;
  let newest: SignedHead | undefined;
  for (let at = scrub.next, step = scrub.checkNext(); step !== undefined; at = scrub.next, step = scrub.checkNext()) {
    for (const finding of step.findings) describeFinding(data, finding, problems);
    if (step.isInconclusive) {
      problems.add(
        `Segment ${origin}/${at}: cannot be checked, because both a segment and the tree before it are corrupted.`,
      );
    }
    if (step.sound === undefined) {
      unread += scrub.next - at;
      continue;
    }
    const { segment } = step.sound;
    if (newest !== undefined && segmentFirstHlc(segment) <= newest.hlc) {
      problems.add(`Segment ${origin}/${at}: its clock is not later than that of the previous segment.`);
    }
    newest = segment.head;
    segments += 1;
    onSegment(step.sound);
  }
  for (const range of listQuarantined(data)) {
    if (range.origin === origin && range.repairedMs === undefined) problems.add(describeQuarantine(range));
  }
  problems.attempt(`Head of ${origin}`, () => checkHeadRecord(data, origin, newest, problems));
  const size = newest?.size ?? 0;
  problems.attempt(`Tiles of ${origin}`, () => checkTileLengths(data, origin, scrub.next, problems));
  return { origin, size, root: toHex(newest?.root ?? emptyRoot()), segments, unread };
}

/** The end of the log according to its stored head or its last segment, whichever is greater. */
function endOf(data: KeyValueReader, origin: string): number {
  const [last] = data.range('segments', seqsDownFrom(origin, seqLimit));
  const byHead = unlessCorrupted(() => sizeOf(data, origin)) ?? 0;
  if (last === undefined) return byHead;
  const firstSeq = seqOfKey(last[0]);
  const bySegments = unlessCorrupted(() => decodeStoredSegment(origin, firstSeq, last[1]).head.size) ?? firstSeq + 1;
  return Math.max(byHead, bySegments);
}

function describeFinding(data: KeyValueReader, finding: Finding, problems: Problems): void {
  if (finding.kind === 'segment') {
    const { origin, firstSeq, endSeq, reason } = finding;
    problems.add(`Segment ${origin}/${firstSeq} (${countOf(endSeq - firstSeq)}): ${reason}`);
    return;
  }
  const tree = treeOf(data, finding.origin);
  for (const { level, first, hashes } of finding.nodes) {
    const found = unlessCorrupted(() => toHex(tree.node(level, first))) ?? 'nothing';
    problems.add(`Tree of ${finding.origin}: node ${level}/${first} is ${found}, expected ${toHex(hashes)}.`);
  }
}

function describeQuarantine({ origin, firstSeq, endSeq, foundMs, reason }: Quarantined): string {
  const since = new Date(foundMs).toISOString();
  return `Segment ${origin}/${firstSeq} (${countOf(endSeq - firstSeq)}): in quarantine since ${since}: ${reason}`;
}

function countOf(entries: number): string {
  return entries === 1 ? '1 entry' : `${entries} entries`;
}

function checkHeadRecord(
  data: KeyValueReader,
  origin: string,
  newest: SignedHead | undefined,
  problems: Problems,
): void {
  const record = readHead(data, origin);
  if (record === undefined || newest === undefined) {
    problems.add(
      `Head of ${origin}: there are ${record === undefined ? 'segments, but no head' : 'a head, but no segments'}.`,
    );
    return;
  }
  if (!isDeepStrictEqual(comparable(record.head), comparable(newest))) {
    problems.add(
      `Head of ${origin}: expected that of the last segment, with size ${newest.size} and root ${toHex(newest.root)}, found another, with size ${record.head.size} and root ${toHex(record.head.root)}.`,
    );
  }
  const named = data.get('origins', ordinalKey(record.ordinal));
  if (named === undefined || !equalBytes(named, originKey(origin))) {
    problems.add(
      `Head of ${origin}: its ordinal ${record.ordinal} refers to ${named === undefined ? 'no origin' : toHex(named)}.`,
    );
  }
}

/** Makes heads comparable whether their bytes are a Uint8Array or a Buffer. */
function comparable({ size, root, hlc, publicKey, signature }: SignedHead): unknown {
  return [size, toHex(root), hlc, toHex(publicKey), toHex(signature)];
}

/**
 * Checks that tiles have the right length, since extra bytes would break the next append. Their nodes have been
 * compared before.
 */
function checkTileLengths(data: KeyValueReader, origin: string, size: number, problems: Problems): void {
  for (const [key, bytes] of data.range('tiles', tilesOf(origin))) {
    const id = tileOfKey(key);
    const expected = hashesInTile(leavesOfTile(id, size)) * hashLength;
    if (bytes.length !== expected) {
      problems.add(`Tile ${id.group}/${id.tile} of ${origin}: expected ${expected} bytes, found ${bytes.length}.`);
    }
  }
}
