/** Checks the views of one segment and repairs them. */
import { equalBytes } from '@grapevine/shared/encoding/bytes.ts';
import { hashAt } from '@grapevine/shared/merkle/tree-hash.ts';
import type { LocalEntry } from '../log/archived-record.ts';
import { entryLength } from '../log/segment.ts';
import type { Batch } from '../store/batch.ts';
import { hashOfKey, type Indexes } from '../store/indexes/indexes.ts';
import type { IndexedPosition } from '../store/indexes/position-record.ts';
import type { KeyValueReader } from '../store/key-value.ts';
import { type PostingPosition, postingKey, seqKey, seqOfKey } from '../store/keys.ts';
import type { CheckedSegment } from '../store/log-store.ts';
import { hasQuarantine } from '../store/quarantine.ts';
import { carriersOf, firstOf } from './duplicates.ts';
import { encodePosting } from './postings.ts';
import { hiddenMark } from './projection.ts';
import { postingPositionOf } from './topic-postings.ts';
import { addToState, isInState } from './topic-state.ts';

/** A record of the views that does not match the log. */
export type ViewFinding =
  /** The entry at `position` is missing from the index of ids or of idempotency keys. */
  | {
      readonly kind: 'index';
      readonly index: 'ids' | 'keys';
      readonly hash: Uint8Array;
      readonly position: IndexedPosition;
    }
  /** An entry is wrongly marked as hidden, or wrongly not marked. `isHidden` is the correct state. */
  | { readonly kind: 'mark'; readonly seq: number; readonly isHidden: boolean }
  /** The posting of a topic is missing or wrong; `posting` is the correct posting. */
  | {
      readonly kind: 'posting';
      readonly topic: string;
      readonly position: PostingPosition;
      readonly posting: Uint8Array;
    }
  /** The state of the entry's topic has missing or wrong records about it. */
  | { readonly kind: 'state'; readonly entry: LocalEntry; readonly firstSeq: number };

export interface VisibleEntry {
  readonly entry: LocalEntry;
  readonly id: Uint8Array;
  /** Length of its canonical bytes. */
  readonly bytes: number;
}

export interface SegmentViews {
  readonly findings: readonly ViewFinding[];
  readonly visible: readonly VisibleEntry[];
  /** Number of topics with visible entries. */
  readonly topics: number;
  /** Number of entries that should be hidden. */
  readonly hidden: number;
}

/**
 * Compares the views with a sound segment of the origin with this ordinal. Without `indexes`, skips lookups, which take
 * most of the time, and assumes that the marks for hidden entries are correct. Also trusts the mark of an entry if the
 * owner of its idempotency key is unknown, because another message with the key cannot be read.
 */
export function checkSegmentViews(
  reader: KeyValueReader,
  indexes: Indexes | undefined,
  { segment, entries, leafHashes }: Omit<CheckedSegment, 'nodes'>,
  ordinal: number,
): SegmentViews {
  const { origin, firstSeq, head } = segment;
  const findings: ViewFinding[] = [];
  const visible: VisibleEntry[] = [];
  const byTopic = new Map<string, number[]>();
  const marks = { from: seqKey(origin, firstSeq), to: seqKey(origin, head.size) };
  const marked = new Set(Array.from(reader.range('hidden', marks), ([key]) => seqOfKey(key)));
  let hidden = 0;
  /** Returns whether the index has other positions for the hash. */
  const requireIndexed = (index: 'ids' | 'keys', hash: Uint8Array, position: IndexedPosition): boolean => {
    if (indexes === undefined) return false;
    const found = indexes[index].find(reader, hash, position);
    const isOwn = (one: IndexedPosition): boolean => one.ordinal === ordinal && one.seq === position.seq;
    if (!found.some(isOwn)) findings.push({ kind: 'index', index, hash, position });
    return !found.every(isOwn);
  };
  /** Whether the entry should be hidden. Undefined if that is unknown. */
  const checkKey = (entry: LocalEntry | undefined, position: IndexedPosition): boolean | undefined => {
    if (entry?.idempotencyKey === undefined) return false;
    if (indexes === undefined) return undefined;
    const isShared = requireIndexed('keys', hashOfKey(entry.author, entry.idempotencyKey), position);
    const losesKey = isShared && losesItsKey(reader, indexes, entry, entry.idempotencyKey);
    // After a restart, the keys of quarantined entries are not indexed, so one of those entries may have hidden this
    // entry.
    return losesKey === false && marked.has(position.seq) && hasQuarantine(reader) ? undefined : losesKey;
  };
  for (const [i, entry] of entries.entries()) {
    const position = { ordinal, seq: firstSeq + i };
    const id = hashAt(leafHashes, i);
    requireIndexed('ids', id, position);
    const isHidden = checkKey(entry, position) ?? marked.has(position.seq);
    if (isHidden !== marked.has(position.seq)) findings.push({ kind: 'mark', seq: position.seq, isHidden });
    if (isHidden) hidden += 1;
    if (entry === undefined || isHidden) continue;
    if (!isInState(reader, entry, firstSeq)) findings.push({ kind: 'state', entry, firstSeq });
    byTopic.getOrInsert(entry.topic, []).push(i);
    visible.push({ entry, id, bytes: entryLength(segment, entry.seq) });
  }
  const position = postingPositionOf(segment);
  for (const [topic, records] of byTopic) {
    const bytes = records.reduce((sum, record) => sum + entryLength(segment, firstSeq + record), 0);
    const posting = encodePosting(bytes, records);
    const posted = reader.get('postings', postingKey(topic, position));
    if (posted === undefined || !equalBytes(posted, posting))
      findings.push({ kind: 'posting', topic, position, posting });
  }
  return { findings, visible, topics: byTopic.size, hidden };
}

/**
 * Corrects the findings of `checkSegmentViews` in the same state of the store. Does not change the totals of topics,
 * because only a recount shows whether the totals were computed from correct or wrong records (see `topic-count.ts`).
 */
export function repairSegmentViews(
  batch: Batch,
  indexes: Indexes,
  origin: string,
  findings: readonly ViewFinding[],
): void {
  // Each finding may need a record in both indexes.
  indexes.reserve(batch, findings.length);
  for (const finding of findings) {
    if (finding.kind === 'index') indexes[finding.index].add(finding.hash, finding.position);
    else if (finding.kind === 'posting')
      batch.put('postings', postingKey(finding.topic, finding.position), finding.posting);
    else if (finding.kind === 'state') addToState(batch, finding.entry, finding.firstSeq);
    else if (finding.isHidden) batch.put('hidden', seqKey(origin, finding.seq), hiddenMark);
    else batch.delete('hidden', seqKey(origin, finding.seq));
  }
  // After a restart, the indexes read only entries newer than their last flush. These entries may be older.
  if (findings.some(({ kind }) => kind === 'index')) indexes.flush(batch);
}

/** Whether another message owns the entry's idempotency key. Returns undefined if a possible owner cannot be read. */
function losesItsKey(
  reader: KeyValueReader,
  indexes: Indexes,
  entry: LocalEntry,
  idempotencyKey: string,
): boolean | undefined {
  const { author, origin, seq } = entry;
  let isComplete = true;
  const onCorruption = (): void => {
    isComplete = false;
  };
  // Add the entry itself, since a corrupted index may not return it.
  const carriers = [...carriersOf(reader, indexes, author, idempotencyKey, onCorruption)].map((found) => found.entry);
  const owner = firstOf([...carriers, entry].map((one) => ({ entry: one })));
  if (!isComplete) return undefined;
  return owner?.entry.origin !== origin || owner.entry.seq !== seq;
}
