import { isPrunedRange, type Segment } from '../../log/segment.ts';
import { contains } from '../../store/quarantine.ts';
import type { PolledPart } from './walk-range.ts';

export function hasHashOnlyEntries(segment: Segment): boolean {
  return isPrunedRange(segment) || segment.records.some(({ kind }) => kind === 'erased');
}

/**
 * The hash-only entries of a part, ascending. A pruned range can stand for billions of entries. So only its first and
 * last entries are returned, and the entries in between that some member keeps.
 */
export function hashOnlyEntriesIn(part: PolledPart): number[] {
  const kept = part.poll.keptAnywhere();
  const hashOnlyEntries = part.segments.flatMap((segment) => {
    const { firstSeq, head, records } = segment;
    if (!isPrunedRange(segment)) return records.flatMap(({ kind }, i) => (kind === 'erased' ? firstSeq + i : []));
    const first = Math.max(firstSeq, part.firstSeq);
    const last = Math.min(head.size, part.endSeq) - 1;
    return first > last ? [] : [first, ...kept.filter((seq) => seq > first && seq < last), last];
  });
  return hashOnlyEntries.filter((seq) => contains(part, seq));
}
