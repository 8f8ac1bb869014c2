/**
 * Rebuilds a node's data from its segments: Merkle trees, lost heads, all views, and the ordinals, which are the short
 * numbers that stand for origins in this node's indexes.
 */

import { hashLength } from '@grapevine/shared/merkle/tree-hash.ts';
import type { OnProgress } from '@grapevine/shared/progress/progress.ts';
import { maxSegmentRecords } from '../../log/segment.ts';
import { hashesInTile, leavesOfTile } from '../../log/tiles.ts';
import { Batch } from '../../store/batch.ts';
import { readStored, unlessCorrupted } from '../../store/corruption.ts';
import { archiveNotes } from '../../store/erasure-notes/archived-remains.ts';
import { pruningNotes } from '../../store/erasure-notes/pruning-notes.ts';
import { remainsNotes } from '../../store/erasure-notes/remains.ts';
import { encodeHeadRecord, entriesIn, readHead, readHeads } from '../../store/head-record.ts';
import { Indexes } from '../../store/indexes/indexes.ts';
import { spentKeysFrom, spentNotes } from '../../store/indexes/spent-keys.ts';
import { changesLength } from '../../store/journal/changes.ts';
import { positionChanges, readPosition } from '../../store/journal/journal-position.ts';
import type { Change, KeyRange, KeyValue, KeyValueReader, KeyValueStore, Table } from '../../store/key-value.ts';
import {
  everything,
  ordinalKey,
  originKey,
  postingOfKey,
  seqKey,
  successor,
  tileOfKey,
  tilesOf,
  topicOfPosting,
} from '../../store/keys.ts';
import { unsignedLocation } from '../../store/old-formats/unsigned-record.ts';
import type { EntryRange } from '../../store/quarantine.ts';
import {
  completeViews,
  hasLaterViews,
  mayHavePrunedRanges,
  prunedRangesMark,
  requireSchema,
} from '../../store/schema.ts';
import { type LogChecks, originsIn, storedLeaves, treeOf } from '../../store/stored-log.ts';
import { postedBytes, postedRecords } from '../../views/postings.ts';
import { projectSegment } from '../../views/projection.ts';
import { allRecords, decodeRecord } from '../../views/state-records.ts';
import { addPosting, Posting } from '../../views/topic-postings.ts';
import { addKeyed } from '../../views/topic-state.ts';
import { applyFinding } from '../corruption/apply-finding.ts';
import { corruptionHistoryKey } from '../corruption/corruption-history.ts';
import { OriginScrub } from '../corruption/origin-scrub.ts';
import type { FoundSegment } from '../corruption/read-segment.ts';
import { isCorruptedKey, recoverLogs } from '../corruption/recover.ts';

/** Bytes that one transaction copies. Larger transactions need more memory and hardly save any flushes. */
const copyBytes = 2 * 1024 * 1024;
/** Entries whose views are written in one transaction. Each takes some hundred bytes of memory. */
const projectedEntries = 4096;

const stepName = 'rebuilding the views of entries';

export interface RebuildOptions {
  readonly checks: LogChecks;
  /** Wall clock in milliseconds. */
  readonly nowMs: number;
  readonly onProgress: OnProgress;
}

/**
 * Fills the empty `target` with the data rebuilt from the segments in `source`. Copies quarantine, fork evidence,
 * retention, an unsigned segment and the journal's position. Quarantines segments that do not lead to their signed head
 * and keeps the old views of their entries, since these views cannot be rebuilt. Throws `DATA_DAMAGED` if it cannot
 * determine where a log ends; `target` is then unusable.
 */
export async function rebuild(source: KeyValueReader, target: KeyValueStore, options: RebuildOptions): Promise<void> {
  await requireSchema(target);
  if (mayHavePrunedRanges(source)) await target.write([prunedRangesMark]);
  for (const table of ['quarantine', 'forks', 'retention'] as const) {
    await copy(target, table, everything, (range) => source.range(table, range));
  }
  const records = [unsignedLocation.key, corruptionHistoryKey].map((key) => ({ from: key, to: successor(key) }));
  for (const notes of [archiveNotes, pruningNotes, remainsNotes, spentNotes, ...records]) {
    await copy(target, 'meta', notes, (range) => source.range('meta', range));
  }
  const origins = [...new Set([...originsIn(source, 'heads'), ...originsIn(source, 'segments')])].sort();
  const logs = origins.filter((origin) => !isCorruptedKey(source, origin, options.checks));
  await target.write(logs.flatMap((origin, ordinal) => originRecords(source, origin, ordinal)));
  options.onProgress({ step: stepName, done: 0, total: entriesIn(target) });
  for (const origin of origins) {
    await copy(target, 'segments', tilesOf(origin), (range) => source.range('segments', range));
    // The old tiles are copied for the hashes of corrupted entries. All other hashes are computed again.
    await copy(target, 'tiles', tilesOf(origin), (range) => readable(source.range('tiles', range)));
  }
  await recoverLogs(target, options.checks, options.nowMs, options.onProgress);
  await new ViewsRebuild(source, target, options).run();
  const position = readPosition(source);
  await target.write([completeViews, ...(position === undefined ? [] : positionChanges(position))]);
}

/** The records of one origin: its ordinal, which may be new, and its head if that can be read. */
function originRecords(source: KeyValueReader, origin: string, ordinal: number): Change[] {
  const key = originKey(origin);
  const record = unlessCorrupted(() => readHead(source, origin));
  const changes: Change[] = [{ table: 'origins', key: ordinalKey(ordinal), value: key }];
  if (record === undefined) return changes;
  return [...changes, { table: 'heads', key, value: encodeHeadRecord({ ordinal, head: record.head }) }];
}

/** Copies the records that `read` returns for `range` into `table`, in pieces of limited size. */
async function copy(
  target: KeyValueStore,
  table: Table,
  range: KeyRange,
  read: (range: KeyRange) => Iterable<KeyValue>,
): Promise<void> {
  for (let { from } = range; ;) {
    const piece: Change[] = [];
    let bytes = 0;
    for (const [key, value] of read({ ...range, from })) {
      const change = { table, key: key.slice(), value };
      piece.push(change);
      bytes += changesLength([change]);
      if (bytes >= copyBytes) break;
    }
    const last = piece.at(-1);
    if (last === undefined) return;
    await target.write(piece);
    from = successor(last.key);
  }
}

/** Yields records until the database cannot be read any further. Use it for data that can be rebuilt if missing. */
function* readable(pairs: Iterable<KeyValue>): Generator<KeyValue> {
  try {
    yield* pairs;
  } catch {
    // The records after the corruption are lost.
  }
}

/** Corrects the trees and builds the views, segment by segment. The heads in `target` are already correct. */
class ViewsRebuild {
  readonly #source: KeyValueReader;
  readonly #target: KeyValueStore;
  readonly #options: RebuildOptions;
  readonly #indexes = new Indexes();
  #batch: Batch;
  /** Entries in the current batch, and in the batches written before. */
  #waiting = 0;
  #done = 0;
  readonly #entries: number;
  /** Unreadable ranges by origin: one per corrupted part of a log. */
  readonly #unread = new Map<string, EntryRange[]>();

  constructor(source: KeyValueReader, target: KeyValueStore, options: RebuildOptions) {
    this.#source = source;
    this.#target = target;
    this.#options = options;
    this.#batch = new Batch(target);
    this.#entries = entriesIn(target);
  }

  async run(): Promise<void> {
    for (const { ordinal, head } of readHeads(this.#target)) {
      await this.#rebuildOrigin(head.origin, ordinal);
      await this.#indexSpentKeys(head.origin, ordinal);
    }
    if (this.#unread.size > 0) {
      await this.#keepPostings();
      if (hasLaterViews(this.#source)) await this.#keepStates();
    }
    this.#indexes.flush(this.#batch);
    await this.#write();
    this.#options.onProgress({ step: stepName, done: this.#entries, total: this.#entries });
  }

  async #rebuildOrigin(origin: string, ordinal: number): Promise<void> {
    const { checks, nowMs } = this.#options;
    await this.#cutTiles(origin);
    const scrub = new OriginScrub(this.#target, origin, checks);
    for (let at = scrub.next, step = scrub.checkNext(); step !== undefined; at = scrub.next, step = scrub.checkNext()) {
      for (const finding of step.findings) applyFinding(this.#batch, finding, nowMs);
      // The corrections are written at once, because the scrub reads flushed data and needs the tree to get past
      // corruption.
      if (step.findings.length > 0) await this.#write();
      if (step.sound === undefined) await this.#keepUnread({ origin, firstSeq: at, endSeq: scrub.next }, ordinal);
      else this.#project(step.sound, ordinal);
      if (this.#waiting >= projectedEntries) await this.#write();
    }
  }

  /**
   * Adds the spent idempotency keys of a log to the index of keys. Their messages are erased, so the segments no longer
   * have these keys. They come from the notes that `spent-keys.ts` describes.
   */
  async #indexSpentKeys(origin: string, ordinal: number): Promise<void> {
    for (let from = 0; ;) {
      const notes = spentKeysFrom(this.#target, origin, from).take(maxSegmentRecords).toArray();
      const last = notes.at(-1);
      if (last === undefined) return;
      this.#indexes.reserve(this.#batch, notes.length);
      for (const { keyHash, seq } of notes) this.#indexes.keys.add(keyHash, { ordinal, seq });
      this.#waiting += notes.length;
      from = last.seq + 1;
      if (this.#waiting >= projectedEntries) await this.#write();
    }
  }

  /** Cuts tiles at the end of the log. The scrub finds missing nodes later. */
  async #cutTiles(origin: string): Promise<void> {
    const size = readHead(this.#target, origin)?.head.size ?? 0;
    const cut: Change[] = [];
    for (const [key, bytes] of this.#target.range('tiles', tilesOf(origin))) {
      const length = hashesInTile(leavesOfTile(tileOfKey(key), size)) * hashLength;
      if (bytes.length <= length) continue;
      cut.push({ table: 'tiles', key: key.slice(), value: length === 0 ? undefined : bytes.slice(0, length) });
    }
    if (cut.length > 0) await this.#target.write(cut);
  }

  #project(found: FoundSegment, ordinal: number): void {
    this.#indexes.reserve(this.#batch, found.entries.length);
    projectSegment(this.#batch, this.#indexes, { ...found, nodes: [] }, ordinal);
    this.#waiting += found.segment.head.size - found.segment.firstSeq;
  }

  /**
   * Keeps unreadable entries in the views: indexes their ids and keeps the marks of hidden duplicates. Their postings
   * follow at the end.
   */
  async #keepUnread(range: EntryRange, ordinal: number): Promise<void> {
    const { origin, firstSeq, endSeq } = range;
    this.#unread.set(origin, [...(this.#unread.get(origin) ?? []), range]);
    const hidden = { from: seqKey(origin, firstSeq), to: seqKey(origin, endSeq) };
    await copy(this.#target, 'hidden', hidden, (range) => readable(this.#source.range('hidden', range)));
    for (let from = firstSeq; from < endSeq;) {
      const leaves = storedLeaves(this.#target, { origin, firstSeq: from, endSeq }).take(maxSegmentRecords).toArray();
      this.#indexes.reserve(this.#batch, leaves.length);
      for (const [seq, id] of leaves) this.#indexes.ids.add(id, { ordinal, seq });
      this.#waiting += leaves.length;
      from = (leaves.at(-1)?.[0] ?? endSeq) + 1;
      if (this.#waiting >= projectedEntries) await this.#write();
    }
  }

  /** Copies the postings of unreadable entries, because a later repair of their segments relies on them. */
  #keepPostings(): Promise<void> {
    return this.#keepEach(
      'postings',
      everything,
      (key, value) => unlessCorrupted(() => this.#keepPosting(key, value)) ?? 0,
    );
  }

  /** Copies what the states of topics know about unreadable entries, which could be the newest of their keys. */
  #keepStates(): Promise<void> {
    return this.#keepEach('meta', allRecords, (key, value) => {
      const found = unlessCorrupted(() => decodeRecord(key, value));
      if (found === undefined || found.kind === 'shown' || !this.#isUnread(found.message)) return 0;
      addKeyed(this.#batch, found.key, found.message);
      return 1;
    });
  }

  /** Goes through the readable records of the source. `keep` returns the number of entries that it has kept. */
  async #keepEach(table: Table, range: KeyRange, keep: (key: Uint8Array, value: Uint8Array) => number): Promise<void> {
    for (let { from } = range; ;) {
      let seen: Uint8Array | undefined;
      for (const [key, value] of readable(this.#source.range(table, { ...range, from }))) {
        seen = key.slice();
        this.#waiting += keep(seen, value);
        if (this.#waiting >= projectedEntries) break;
      }
      if (seen === undefined) return;
      from = successor(seen);
      await this.#write();
    }
  }

  /** Copies a posting if its entries are unreadable. Returns how many entries it has, or 0. */
  #keepPosting(key: Uint8Array, value: Uint8Array): number {
    const { topic, position } = readStored('Posting', () => ({
      topic: topicOfPosting(key),
      position: postingOfKey(key),
    }));
    if (!this.#isUnread(position)) return 0;
    const tree = treeOf(this.#target, position.origin);
    const posting = new Posting();
    for (const record of postedRecords(value)) posting.add(record, tree.node(0, position.firstSeq + record), 0);
    posting.bytes = postedBytes(value);
    addPosting(this.#batch, topic, position, posting);
    return posting.records.length;
  }

  /** Whether the segment of `origin` that starts at `firstSeq` cannot be read. */
  #isUnread({ origin, firstSeq }: Pick<EntryRange, 'origin' | 'firstSeq'>): boolean {
    const ranges = this.#unread.get(origin) ?? [];
    return ranges.some((range) => range.firstSeq <= firstSeq && firstSeq < range.endSeq);
  }

  async #write(): Promise<void> {
    const { flushes } = this.#indexes;
    await this.#target.write(this.#batch.changes());
    this.#indexes.settle(flushes, this.#target);
    this.#batch = new Batch(this.#target);
    this.#done += this.#waiting;
    this.#waiting = 0;
    // The final progress is reported after the last write, because copied postings count twice.
    if (this.#done < this.#entries)
      this.#options.onProgress({ step: stepName, done: this.#done, total: this.#entries });
  }
}
