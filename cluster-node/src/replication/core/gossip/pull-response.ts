import { segmentFirstSeq, segmentHeadSize } from '../../../log/segment.ts';
import { missingFragments, splitSegment } from '../../../network/wire/fragments.ts';
import {
  fragmentBytesFor,
  fragmentPieceBytes,
  maxPayload,
  memberBytes,
  originSizeBytes,
  pullResponseBytes,
  segmentPieceBytes,
} from '../../../network/wire/limits.ts';
import type { MemberDigest, OriginSize, Piece, PullRequest, PullResponse } from '../../../network/wire/messages.ts';
import type { LogReader } from '../ports.ts';
import { unlessClosed } from '../unless-closed.ts';

/** The data from which a response is made. */
export interface ResponseSource {
  readonly flushed: ReadonlyMap<string, number>;
  readonly log: Pick<LogReader, 'segmentsFrom'>;
  /** Member records to include. They must leave free space in one datagram. */
  readonly members: readonly MemberDigest[];
}

/**
 * Limit for the segments in one response, whatever the request allows. More bytes at once, without pacing, would
 * overflow receive buffers.
 */
export const maxResponseBytes = 256 * 1024;
/**
 * Maximum number of origins in a response for which this node reports that it has more. Later rounds report the rest.
 */
const maxNews = 24;

/**
 * Returns the response to a pull: the segments that the requester is missing, up to its budget, and the sizes of the
 * logs of which this node has more. The response has at least one datagram, because it also shows the requester that
 * this node is alive.
 */
export function respondToPull(request: PullRequest, source: ResponseSource, maxDatagramBytes: number): PullResponse[] {
  const lacking = missingOrigins(request, source.flushed);
  const { pieces, more } = select(request, lacking, source.log, maxDatagramBytes);
  const room = bytesBeside(source.members, maxDatagramBytes);
  const vector = lacking
    .slice(0, Math.min(maxNews, Math.max(1, Math.floor(room / originSizeBytes))))
    .map(({ origin, mine }) => ({ origin, size: mine }))
    .sort((a, b) => (a.origin < b.origin ? -1 : 1));
  return pack(request.requestId, pieces, more, vector, source.members, maxDatagramBytes);
}

interface MissingEntries {
  readonly origin: string;
  readonly theirs: number;
  readonly mine: number;
}

/**
 * Returns the origins of which the requester is missing entries. The first origin depends on the request's id, so that
 * a busy log cannot starve the other logs. But logs with a partial segment come before all other logs: the requester
 * can keep only a few partial segments, and would drop each of them before its log's next turn.
 */
function missingOrigins(request: PullRequest, flushed: ReadonlyMap<string, number>): MissingEntries[] {
  const theirs = new Map(request.vector.map(({ origin, size }) => [origin, size]));
  const lacking: MissingEntries[] = [];
  for (const [origin, mine] of flushed) {
    if (origin < request.range.from || origin > request.range.to) continue;
    const size = theirs.get(origin) ?? 0;
    if (mine > size) lacking.push({ origin, theirs: size, mine });
  }
  const start = request.requestId % Math.max(1, lacking.length);
  const inTurn = [...lacking.slice(start), ...lacking.slice(0, start)];
  const isBegun = ({ origin }: MissingEntries): boolean =>
    request.partials.some((partial) => partial.origin === origin);
  return [...inTurn.filter(isBegun), ...inTurn.filter((one) => !isBegun(one))];
}

function select(
  request: PullRequest,
  lacking: readonly MissingEntries[],
  log: ResponseSource['log'],
  maxDatagramBytes: number,
): { pieces: Piece[]; more: boolean } {
  const fragmentBytes = fragmentBytesFor(maxDatagramBytes);
  const whole = maxPayload(maxDatagramBytes) - pullResponseBytes - segmentPieceBytes;
  const pieces: Piece[] = [];
  let budget = Math.min(request.budget, maxResponseBytes);
  for (const { origin, theirs, mine } of lacking) {
    if (budget <= 0) return { pieces, more: true };
    const have = request.partials.find((partial) => partial.origin === origin && partial.firstSeq === theirs);
    let reached = theirs;
    for (const bytes of unlessClosed(() => log.segmentsFrom(origin, theirs, budget)) ?? []) {
      const parts: readonly Piece[] =
        bytes.length <= whole
          ? [{ kind: 'segment', bytes }]
          : missingFragments(splitSegment(origin, segmentFirstSeq(bytes), bytes, fragmentBytes), have);
      for (const part of parts) {
        if (budget <= 0) return { pieces, more: true };
        pieces.push(part);
        budget -= part.bytes.length;
      }
      reached = segmentHeadSize(bytes);
    }
    // If no segment was found, this node cannot read the segment. The other logs must not wait for this log.
    if (reached > theirs && reached < mine) return { pieces, more: true };
  }
  return { pieces, more: false };
}

/** The pieces in one datagram, and the bytes that are left. */
interface Group {
  readonly pieces: Piece[];
  room: number;
}

/** Returns the bytes that these records leave in the first datagram of a response. */
function bytesBeside(members: readonly MemberDigest[], maxDatagramBytes: number): number {
  const taken = members.reduce((sum, member) => sum + memberBytes(member), pullResponseBytes);
  return maxPayload(maxDatagramBytes) - taken;
}

function pack(
  requestId: number,
  pieces: readonly Piece[],
  more: boolean,
  vector: readonly OriginSize[],
  members: readonly MemberDigest[],
  maxDatagramBytes: number,
): PullResponse[] {
  const first: Group = { pieces: [], room: bytesBeside(members, maxDatagramBytes) - vector.length * originSizeBytes };
  const groups = [first];
  let last = first;
  for (const piece of pieces) {
    const size = piece.bytes.length + (piece.kind === 'segment' ? segmentPieceBytes : fragmentPieceBytes);
    // Each fragment except the last of a segment fills a datagram. The last fragment goes into the response's first
    // datagram if it fits, because that datagram would otherwise rarely carry any data.
    const fitsFirst = piece.kind === 'fragment';
    let group = fitsFirst && size <= first.room ? first : last;
    if (size > group.room) {
      group = last = { pieces: [], room: maxPayload(maxDatagramBytes) - pullResponseBytes };
      groups.push(group);
    }
    group.pieces.push(piece);
    group.room -= size;
  }
  return groups.map((group, index) => ({
    type: 'pull-response',
    requestId,
    index,
    count: groups.length,
    more,
    vector: index === 0 ? vector : [],
    pieces: group.pieces,
    members: index === 0 ? members : [],
  }));
}
