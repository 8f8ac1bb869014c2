import { equalBytes, toHex } from '@grapevine/shared/encoding/bytes.ts';
import { isInternalTopic, resultsTopic } from '@grapevine/shared/log/internal-topics.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { LocalEntry } from '../../log/archived-record.ts';
import { checkSegmentContent, isPrunedRange, type Segment } from '../../log/segment.ts';
import { hasExpired } from '../../retention/by-age.ts';
import { postpone } from '../../retention/progress.ts';
import type { RetentionRules } from '../../retention/rules.ts';
import { withRecords } from '../../store/archived-segment.ts';
import type { Batch } from '../../store/batch.ts';
import { wasRequested } from '../../store/erasure-notes/erased-on-request.ts';
import { readHead } from '../../store/head-record.ts';
import type { Indexes } from '../../store/indexes/indexes.ts';
import { replaceSegments } from '../../store/replace-segments.ts';
import { entryIn, type LogChecks, segmentAt, treeOf } from '../../store/stored-log.ts';
import type { RequestedErasures } from '../../views/erasure/requested-erasures.ts';
import { projectReturned } from '../../views/projection.ts';

export interface FillParts {
  readonly rules: RetentionRules;
  readonly erasures: Pick<RequestedErasures, 'isRequested' | 'keys'>;
  readonly checks: Pick<LogChecks, 'hash'>;
  readonly clock: Pick<Clock, 'wallMs'>;
}

/**
 * What became of the wanted entries. Entries in none of the lists are missing from the copies, or have other bytes
 * there.
 */
export interface RefetchedBodies {
  readonly filled: number[];
  /** Entries that are rightly erased, or that this node has received meanwhile. */
  readonly unwanted: number[];
  /** Entries that lie in a pruned range of this node, which no longer has the hashes to verify their bodies. */
  readonly pruned: number[];
}

/**
 * Puts the entries `wanted` of a peer's segments back into this node's log and views. Each must have the hash that this
 * node's own tree has for it. Throws `DataCorruption`.
 */
export function refetchBodies(
  parts: FillParts,
  batch: Batch,
  indexes: Indexes,
  copies: readonly Segment[],
  wanted: ReadonlySet<number>,
): RefetchedBodies {
  const outcome: RefetchedBodies = { filled: [], unwanted: [], pruned: [] };
  for (const copy of copies) {
    const { origin, firstSeq } = copy;
    const offered = checkSegmentContent(copy)?.flatMap((entry) => (entry && wanted.has(entry.seq) ? entry : [])) ?? [];
    const own = offered.length === 0 ? undefined : segmentAt(batch, origin, firstSeq);
    if (own === undefined || (!isPrunedRange(own) && own.firstSeq !== firstSeq)) continue;
    const taken = new Set<number>();
    for (const entry of offered) {
      const fate = fateOf(parts, batch, { entry, copy, own });
      if (fate !== undefined) outcome[fate].push(entry.seq);
      if (fate === 'filled') taken.add(entry.seq - firstSeq);
    }
    if (taken.size === 0) continue;
    const records = own.records.map((record, i) => (taken.has(i) ? (copy.records[i] ?? record) : record));
    storeFilled(batch, indexes, own, withRecords(own, records));
    // Retention may have passed this segment already.
    if (parts.rules.all.length > 0) postpone(batch, { origin, firstSeq, untilMs: 0 });
  }
  return outcome;
}

/** An entry of a peer's segment `copy`, and this node's segment at the same position. */
interface Offer {
  readonly entry: LocalEntry;
  readonly copy: Segment;
  readonly own: Segment;
}

function fateOf(parts: FillParts, batch: Batch, { entry, copy, own }: Offer): keyof RefetchedBodies | undefined {
  const { origin, seq } = entry;
  const record = copy.records[seq - copy.firstSeq];
  // The peer sends no body if it cannot read it from the archive. A later round asks again, perhaps another
  // authoritative member.
  if (record?.kind !== 'entry') return undefined;
  const id = parts.checks.hash.leaf(record.bytes);
  // The hash is checked before the rules, because a corrupted copy can look expired.
  if (!isPrunedRange(own) && !equalBytes(id, treeOf(batch, origin).node(0, seq))) return undefined;
  const isErased = wasRequested(batch, origin, seq) || parts.erasures.keys.covering(batch, entry) !== undefined;
  if (isErased || !isKept(parts, entry, id, copy)) return 'unwanted';
  if (isPrunedRange(own)) return 'pruned';
  return entryIn(own, seq) === undefined ? 'filled' : 'unwanted';
}

/** Whether this node would keep the entry. Rules by size and by key are left to the next pass of retention. */
function isKept({ rules, erasures, clock }: FillParts, entry: LocalEntry, id: Uint8Array, segment: Segment): boolean {
  if (erasures.isRequested(toHex(id))) return false;
  // A result is erased with its job. No rule erases other internal records.
  if (isInternalTopic(entry.topic)) return entry.topic === resultsTopic && !erasures.isRequested(entry.key ?? '');
  return !hasExpired(entry, segment, { rules, nowMs: clock.wallMs() });
}

function storeFilled(batch: Batch, indexes: Indexes, before: Segment, segment: Segment): void {
  const { origin, firstSeq, records } = segment;
  replaceSegments(batch, { kind: 'fill', before, after: segment });
  const entries = records.map((_, i) => entryIn(segment, firstSeq + i));
  projectReturned(batch, indexes, { segment, entries }, readHead(batch, origin)?.ordinal ?? 0);
}
