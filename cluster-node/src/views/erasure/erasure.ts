/** Erases message bodies. Their hashes stay, and the views are updated to match the remaining messages. */

import { equalBytes, toHex } from '@grapevine/shared/encoding/bytes.ts';
import { originLength } from '@grapevine/shared/log/head.ts';
import { isInternalTopic, plansTopic, resultsTopic } from '@grapevine/shared/log/internal-topics.ts';
import type { TreeHash } from '@grapevine/shared/merkle/tree-hash.ts';
import { entryLength, isPrunedRange, leafOf, type Segment, segmentFirstHlc } from '../../log/segment.ts';
import { withRecords } from '../../store/archived-segment.ts';
import type { Batch } from '../../store/batch.ts';
import { corrupted, leafMismatch, unlessCorrupted } from '../../store/corruption.ts';
import { noteArchived } from '../../store/erasure-notes/archived-remains.ts';
import { isPruning, noteErasure } from '../../store/erasure-notes/erased-blocks.ts';
import { shortenSegment } from '../../store/erasure-notes/loose-blocks.ts';
import type { Indexes } from '../../store/indexes/indexes.ts';
import { writeSpentKey } from '../../store/indexes/spent-keys.ts';
import {
  everything,
  listedTopic,
  type PostingPosition,
  postingOfKey,
  postingsBetween,
  seqKey,
  seqOfKey,
} from '../../store/keys.ts';
import { clockCheckedSegmentAt, entryIn, findEntry, treeOf } from '../../store/stored-log.ts';
import { postedBytes, postedRecords } from '../postings.ts';
import { settleKey } from '../projection.ts';
import { Posting, postingOf, postingPositionOf, removeFromPosting } from '../topic-postings.ts';
import { forgetInState, removeFromState } from '../topic-state.ts';
import { spentKeyOf } from './erased-publishes.ts';
import { noteExpired, noteUnseen } from './horizons.ts';

export interface ErasedEntry {
  readonly topic: string;
  /** Length of its canonical bytes. */
  readonly bytes: number;
}

/**
 * Erases the entries `seqs`, in ascending order, of a stored segment. Skips entries that are already erased. The next
 * message with the same idempotency key, which was hidden so far, is shown instead. Throws `DataCorruption` if an entry
 * does not match the tree or the views; `batch` must then be discarded.
 *
 * The idempotency keys of the entries are recorded as spent. Passing the wall-clock time `nowMs` skips the notes that
 * would have ended already. That time must not be ahead of most members.
 */
export function eraseEntries(
  batch: Batch,
  indexes: Indexes,
  hash: TreeHash,
  segment: Segment,
  seqs: readonly number[],
  nowMs = 0,
): ErasedEntry[] {
  const { origin, firstSeq } = segment;
  const tree = treeOf(batch, origin);
  const records = [...segment.records];
  const postings = new Map<string, Posting>();
  const erased: ErasedEntry[] = [];
  const freed: { readonly author: string; readonly key: string }[] = [];
  for (const seq of seqs) {
    const record = records[seq - firstSeq];
    const entry = entryIn(segment, seq);
    if (record === undefined || record.kind === 'erased' || entry === undefined) continue;
    const leafHash = tree.node(0, seq);
    // The topic and the key of a corrupted record could be wrong too.
    if (!equalBytes(leafOf(hash, record), leafHash)) throw leafMismatch(entry);
    records[seq - firstSeq] = { kind: 'erased', leafHash };
    const { topic, author, idempotencyKey } = entry;
    const hasUsersText = !isInternalTopic(topic) || topic === resultsTopic || topic === plansTopic;
    // Other internal records may stay in the archive, unless they will be pruned: nothing could find them afterwards.
    if (hasUsersText || isPruning(batch)) noteArchived(batch, segment);
    const bytes = entryLength(segment, seq);
    erased.push({ topic, bytes });
    const spent = spentKeyOf({ id: toHex(leafHash), entry }, nowMs);
    if (spent !== undefined) writeSpentKey(batch, spent);
    const key = seqKey(origin, seq);
    if (batch.get('hidden', key) !== undefined) {
      batch.delete('hidden', key);
      continue;
    }
    postingOf(postings, topic).add(seq - firstSeq, leafHash, bytes);
    noteExpired(batch, entry);
    removeFromState(batch, entry);
    if (idempotencyKey !== undefined) freed.push({ author, key: idempotencyKey });
  }
  noteErasure(batch, origin, firstSeq);
  shortenSegment(batch, { kind: 'erase', before: segment, after: withRecords(segment, records) });
  const position = postingPositionOf(segment);
  for (const [topic, posting] of postings) {
    if (!removeFromPosting(batch, topic, position, posting)) {
      throw corrupted(`Entries of segment ${origin}/${firstSeq} are missing from the postings of topic ${topic}.`);
    }
  }
  for (const { author, key } of freed) settleKey(batch, indexes, author, key);
  return erased;
}

/**
 * Removes entries from the views after a repair: the entries that the lost segment had, but that are erased in its
 * replacement `segment`. Their topics and keys are unknown, so this checks every topic and every hidden duplicate. That
 * is slow but rare, since it takes both corruption and retention.
 */
export function forgetErased(batch: Batch, indexes: Indexes, segment: Segment): void {
  const { origin, firstSeq, head } = segment;
  const tree = treeOf(batch, origin);
  const isLost = (seq: number): boolean => entryLength(segment, seq) === 0;
  let lostAny = false;
  for (const [key] of [...batch.range('topics', everything)]) {
    const topic = listedTopic(key);
    if (topic === undefined) continue;
    for (const [position, posted] of [...postingsWithin(batch, topic, segment)]) {
      const lost = new Posting();
      lost.bytes = postedBytes(posted);
      for (const record of postedRecords(posted)) {
        if (isLost(position.firstSeq + record)) lost.add(record, tree.node(0, position.firstSeq + record), 0);
        else lost.bytes -= entryLength(segment, position.firstSeq + record);
      }
      if (lost.records.length === 0) continue;
      removeFromPosting(batch, topic, position, lost);
      const lostSeqs = new Set(lost.records.map((record) => position.firstSeq + record));
      forgetInState(batch, topic, (message) => message.origin === origin && lostSeqs.has(message.seq));
      lostAny = true;
    }
  }
  const marks = batch.range('hidden', { from: seqKey(origin, firstSeq), to: seqKey(origin, head.size) });
  for (const seq of Array.from(marks, ([key]) => seqOfKey(key))) {
    if (isLost(seq)) batch.delete('hidden', seqKey(origin, seq));
  }
  if (!lostAny) return;
  noteUnseen(batch, segment);
  for (const [key] of [...batch.range('hidden', everything)]) {
    const owner = toHex(key.subarray(0, originLength));
    const seq = seqOfKey(key);
    const hidden = unlessCorrupted(() => findEntry(batch, owner, seq)?.entry);
    if (hidden?.idempotencyKey !== undefined) settleKey(batch, indexes, hidden.author, hidden.idempotencyKey);
  }
}

/** The postings of a topic for a segment, or for all segments that a pruned range replaces. */
function* postingsWithin(batch: Batch, topic: string, segment: Segment): Generator<[PostingPosition, Uint8Array]> {
  const { origin, firstSeq, head } = segment;
  const previous =
    isPrunedRange(segment) && firstSeq > 0
      ? unlessCorrupted(() => clockCheckedSegmentAt(batch, origin, firstSeq - 1))
      : undefined;
  const fromHlc = isPrunedRange(segment) ? (previous?.head.hlc ?? 0n) : segmentFirstHlc(segment);
  for (const [key, posted] of batch.range('postings', postingsBetween(topic, fromHlc, head.hlc, false))) {
    const position = postingOfKey(key);
    if (position.origin === origin && position.firstSeq >= firstSeq && position.firstSeq < head.size)
      yield [position, posted];
  }
}
