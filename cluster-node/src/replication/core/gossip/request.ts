import {
  maxPayload,
  memberBytes,
  originSizeBytes,
  partialBytes,
  pullRequestBytes,
} from '../../../network/wire/limits.ts';
import {
  everyOrigin,
  type MemberDigest,
  type OriginRange,
  type OriginSize,
  type PartialSegment,
} from '../../../network/wire/messages.ts';

/**
 * Returns the partial segments that fit into a request with these members, and how many vector entries fit beside them:
 * at least one.
 */
export function fitRequest(
  maxDatagramBytes: number,
  members: readonly MemberDigest[],
  partials: readonly PartialSegment[],
): { partials: PartialSegment[]; room: number } {
  let free = members.reduce((rest, member) => rest - memberBytes(member), maxPayload(maxDatagramBytes));
  free -= pullRequestBytes;
  const fitting: PartialSegment[] = [];
  // The longest bitmaps come first, because they save most fragments.
  for (const partial of partials.toSorted((a, b) => b.have.length - a.have.length)) {
    if (partialBytes(partial) + originSizeBytes > free) continue;
    free -= partialBytes(partial);
    fitting.push(partial);
  }
  const room = Math.max(1, Math.floor(free / originSizeBytes));
  return { partials: partials.filter((partial) => fitting.includes(partial)), room };
}

/**
 * Returns the part of a vector that fits into one request, and the range of origins that it covers. If not everything
 * fits, the slice starts at `wanted`, or `turn` selects it: consecutive turns cover all origins.
 */
export function sliceVector(
  flushed: ReadonlyMap<string, number>,
  room: number,
  turn: number,
  wanted?: string,
): { range: OriginRange; vector: OriginSize[] } {
  const sorted = [...flushed].sort(([a], [b]) => (a < b ? -1 : 1)).map(([origin, size]) => ({ origin, size }));
  if (sorted.length <= room) return { range: everyOrigin, vector: sorted };
  const slices = Math.ceil(sorted.length / room);
  const found = wanted === undefined ? -1 : sorted.findIndex(({ origin }) => origin >= wanted);
  // If `wanted` comes after all known origins, the last slice covers it.
  const slice = wanted === undefined ? turn % slices : slices - 1;
  const start = found >= 0 ? found : slice * room;
  const vector = sorted.slice(start, start + room);
  const before = sorted[start - 1];
  const isLast = start + room >= sorted.length;
  const range = {
    from: before === undefined ? everyOrigin.from : successor(before.origin),
    to: isLast ? everyOrigin.to : (vector.at(-1)?.origin ?? everyOrigin.to),
  };
  return { range, vector };
}

function successor(origin: string): string {
  return (BigInt(`0x${origin}`) + 1n).toString(16).padStart(32, '0');
}
