import { type Segment, segmentFirstHlc } from '../../log/segment.ts';
import { unlessCorrupted } from '../../store/corruption.ts';
import type { KeyValueReader } from '../../store/key-value.ts';
import { hasSoundClock, segmentAt } from '../../store/stored-log.ts';
import type { LogEnd } from '../stored-heads.ts';

/**
 * Finds the first entry of a log with a clock value above `after`; the log must have such an entry. Returns that clock
 * value and the start of the entry's segment, or undefined if the search meets corruption. Searches backward from the
 * end in growing steps, because the entry is usually recent.
 */
export function firstEntryAfter(
  reader: KeyValueReader,
  { origin, size }: LogEnd,
  after: bigint,
): { readonly hlc: bigint; readonly firstSeq: number } | undefined {
  // `earlier` is the last segment known to have no such entry, and `found` is the first segment known to have such an
  // entry.
  let earlier: Segment | undefined;
  let found: Segment | undefined;
  for (let step = 1; ; step *= 2) {
    const low = earlier?.head.size ?? 0;
    const high = found?.firstSeq ?? size;
    if (low >= high) break;
    const seq = low === 0 ? Math.max(0, high - step) : Math.floor((low + high) / 2);
    const segment = unlessCorrupted(() => segmentAt(reader, origin, seq));
    if (segment === undefined) return undefined;
    if (segment.head.hlc > after) found = segment;
    else earlier = segment;
  }
  // Checking a segment's clock value can require verifying a signature, so only the two segments around the result are
  // checked. If both are sound, the result is right.
  if (found === undefined || !hasSoundClock(found)) return undefined;
  if (earlier !== undefined && !hasSoundClock(earlier)) return undefined;
  const firstHlc = segmentFirstHlc(found);
  return { hlc: firstHlc > after ? firstHlc : after + 1n, firstSeq: found.firstSeq };
}
