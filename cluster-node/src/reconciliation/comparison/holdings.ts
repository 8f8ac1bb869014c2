import type { Holdings } from '@grapevine/shared/contracts/cluster/pruning-api.ts';
import { isPrunedRange, type Segment, segmentFirstSeq } from '../../log/segment.ts';
import { requestedIn } from '../../store/erasure-notes/erased-on-request.ts';
import { readHead } from '../../store/head-record.ts';
import type { KeyValueReader } from '../../store/key-value.ts';
import { decodeStoredSegment, segmentBytesFrom } from '../../store/stored-log.ts';

/** Limits of one read of `nextSegments`, which then takes some milliseconds. */
const maxEntries = 1_024;
const maxBytes = 2 * 1024 * 1024;

/** Describes the next part of a log from entry `from` on. Throws `DataCorruption`. */
export function holdingsFrom(reader: KeyValueReader, origin: string, from: number): Omit<Holdings, 'doubted'> {
  const segments = nextSegments(reader, origin, from);
  const [first] = segments;
  const held = segments.flatMap(({ firstSeq, records }) =>
    records.flatMap(({ kind }, i) => (kind === 'erased' ? [] : firstSeq + i)),
  );
  const endSeq = segments.at(-1)?.head.size ?? from;
  const final = [
    ...segments.filter(isPrunedRange).map(({ firstSeq, head }) => ({ firstSeq, endSeq: head.size })),
    ...requestedIn(reader, { origin, firstSeq: from, endSeq }).map((seq) => ({ firstSeq: seq, endSeq: seq + 1 })),
  ];
  const ends = [segments.at(-1), readHead(reader, origin)].filter((one) => one !== undefined);
  const roots = ends.map(({ head }) => ({ size: head.size, root: head.root.toHex() }));
  return { prunedFrom: isPrunedRange(first) ? first.firstSeq : from, endSeq, held, final, roots };
}

/** Some segments in a row, starting with the one that contains entry `from`. Throws `DataCorruption`. */
export function nextSegments(reader: KeyValueReader, origin: string, from: number): Segment[] {
  const segments: Segment[] = [];
  let entries = 0;
  let length = 0;
  for (const bytes of segmentBytesFrom(reader, origin, from)) {
    const segment = decodeStoredSegment(origin, segmentFirstSeq(bytes), bytes);
    segments.push(segment);
    entries += Math.max(1, segment.records.length);
    length += bytes.length;
    if (entries >= maxEntries || length >= maxBytes) break;
  }
  return segments;
}
