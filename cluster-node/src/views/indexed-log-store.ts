import { equalBytes } from '@grapevine/shared/encoding/bytes.ts';
import type { SignedHead } from '@grapevine/shared/log/head.ts';
import {
  closedLogsTopic,
  erasuresTopic,
  revocationsTopic,
  schemasTopic,
} from '@grapevine/shared/log/internal-topics.ts';
import type { TreeHash } from '@grapevine/shared/merkle/tree-hash.ts';
import type { NodeReader } from '@grapevine/shared/merkle/tree-reader.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import { ClosedLogs } from '../closed-logs/closed-logs.ts';
import type { LocalEntry } from '../log/archived-record.ts';
import { isPrunedRange, type Segment, segmentFirstSeq } from '../log/segment.ts';
import { isMissingBodies } from '../store/archived-segment.ts';
import { Batch } from '../store/batch.ts';
import { type DataCorruption, unlessCorrupted } from '../store/corruption.ts';
import { readHeads, sizeOf } from '../store/head-record.ts';
import { Indexes } from '../store/indexes/indexes.ts';
import type { Change, KeyValueReader, KeyValueStore } from '../store/key-value.ts';
import { isPostingKey, postingOfKey, seqKey, topicKey } from '../store/keys.ts';
import type { CheckedSegment, LogStore, Maintenance } from '../store/log-store.ts';
import { requireSchema } from '../store/schema.ts';
import { decodeStoredSegment, entryIn, segmentAt, segmentBytesFrom, segmentFrom, treeOf } from '../store/stored-log.ts';
import { asError, WriteQueue } from '../store/write-queue.ts';
import { appendSegment, fitToLogs } from './append-segment.ts';
import { eraseAtOnce } from './erasure/erase-at-once.ts';
import { ErasedVersions } from './erasure/erased-versions.ts';
import { hideCopiesNamedBy, hideLateCopiesIn, type LateCopyParts } from './erasure/late-copies.ts';
import { RequestedErasures } from './erasure/requested-erasures.ts';
import { FailedReads } from './failed-reads.ts';
import { walkForward } from './postings.ts';
import { SegmentCache } from './reading/segment-cache.ts';
import { LoggedRevocations } from './records/logged-revocations.ts';
import { TopicSchemas } from './records/topic-schemas.ts';
import { StoredHeads } from './stored-heads.ts';
import { Views } from './views.ts';

/**
 * The logs of all origins and their views, in one key-value store. Reads only return flushed data. Only projections
 * also see transactions that are still being written. So after a failed write, the only state in memory that must be
 * reset is the indexes' newest records.
 */
export class IndexedLogStore implements LogStore {
  readonly views: Views;
  readonly flushed: KeyValueReader;
  readonly #data: KeyValueStore;
  readonly #hash: TreeHash;
  readonly #indexes = new Indexes();
  readonly erasures = new RequestedErasures();
  readonly erasedVersions: ErasedVersions;
  readonly schemas = new TopicSchemas();
  readonly revocations: LoggedRevocations;
  readonly closedLogs: ClosedLogs;
  readonly #segments: SegmentCache;
  readonly #writes: WriteQueue;
  readonly #failedReads: FailedReads;
  #onCorruption: (corruption: DataCorruption) => void = () => undefined;
  #restore: (segment: Segment) => Uint8Array | undefined = () => undefined;

  private constructor(data: KeyValueStore, hash: TreeHash, clock: Clock) {
    this.revocations = new LoggedRevocations(clock);
    this.#data = data;
    this.#hash = hash;
    this.flushed = data;
    this.#segments = new SegmentCache(data, hash);
    this.#failedReads = new FailedReads(data, (corruption) => this.#onCorruption(corruption));
    this.erasedVersions = new ErasedVersions(data);
    this.closedLogs = new ClosedLogs((origin) => sizeOf(data, origin));
    const heads = new StoredHeads(data, this.closedLogs);
    this.views = new Views(data, this.#indexes, this.#segments, this.erasures, this.closedLogs, heads);
    this.#writes = new WriteQueue(data, {
      projected: (batch) => {
        // An empty batch is treated as flushed even while the database is closed, when the reads below would throw.
        if (batch.isEmpty) return () => undefined;
        const { flushes } = this.#indexes;
        const headsFlushed = heads.changing(batch);
        return () => {
          headsFlushed();
          this.#indexes.settle(flushes, data);
          this.views.topicListeners.announce(batch.changesTo('topics'));
        };
      },
      startOver: () => {
        this.#indexes.load(data);
        this.erasures.forgetUnflushed();
        heads.forgetChanging();
      },
    });
  }

  /**
   * Opens the store on `data`, which then belongs to it. The migrations must have run. Throws `DATA_FORMAT_UNKNOWN` or
   * `DATA_DAMAGED`.
   */
  static async open(data: KeyValueStore, hash: TreeHash, clock: Clock): Promise<IndexedLogStore> {
    await requireSchema(data);
    const store = new IndexedLogStore(data, hash, clock);
    store.#indexes.load(data);
    store.#loadRecords();
    return store;
  }

  heads(): SignedHead[] {
    return readHeads(this.flushed).map(({ head }) => head);
  }

  commit(segments: readonly CheckedSegment[]): Promise<void> {
    const bytes = segments.reduce((sum, { segment }) => sum + segment.bytes.length, 0);
    return this.#enqueue(bytes, (batch, { resolve, reject }) => {
      const fitted = fitToLogs(batch, this.#hash, segments);
      if (fitted instanceof RangeError) return () => reject(fitted);
      for (const checked of fitted) appendSegment(batch, this.#indexes, checked);
      const rewritten = this.#eraseAtOnce(batch, segments);
      return () => {
        for (const key of rewritten) this.#segments.forget(key);
        for (const checked of fitted) {
          // A pruned range may have replaced a shorter pruned range that is still cached.
          if (isPrunedRange(checked.segment))
            this.#segments.forget(seqKey(checked.segment.origin, checked.segment.firstSeq));
          this.erasures.committed(checked);
          this.erasedVersions.committed(checked);
          this.schemas.committed(checked);
          this.revocations.committed(checked);
          this.closedLogs.committed(checked.segment.origin, checked.entries);
        }
        // This runs after the erasure records of all segments were applied. These records name most copies by id, and
        // only the remaining copies have to be treated as late copies.
        for (const checked of fitted) hideLateCopiesIn(this.#lateCopyParts, checked);
        resolve();
      };
    });
  }

  reindexed(id: string): void {
    if (this.erasures.recordOf(id) !== undefined) this.erasures.addDue({ id, isNew: false });
  }

  maintain<Result>(change: Maintenance<Result>): Promise<Result> {
    return this.#enqueue<Result>(0, (batch, { resolve, reject }) => {
      // Use a separate batch: if `change` throws, none of its changes may be written with the changes of other writes.
      const own = new Batch(batch);
      const { flushes } = this.#indexes;
      try {
        const result = change(own, this.#indexes);
        const changes = own.changes();
        const forgotten = erasedRecords(erasuresTopic, batch, own);
        for (const one of changes) batch.add(one);
        return () => {
          for (const memory of [this.erasures, this.erasedVersions]) memory.forget(forgotten);
          for (const { table, key } of changes) if (table === 'segments') this.#segments.forget(key);
          if (this.#changesRecords(changes)) this.#loadRecords();
          resolve(result);
        };
      } catch (error) {
        if (this.#indexes.flushes > flushes) this.#indexes.keepFlushed(own, batch);
        return () => reject(asError(error));
      }
    });
  }

  segmentsFrom(origin: string, seq: number, maxBytes: number): Uint8Array[] {
    const segments: Uint8Array[] = [];
    let bytes = 0;
    unlessCorrupted(() => {
      for (const stored of segmentBytesFrom(this.flushed, origin, seq)) {
        const segment = isMissingBodies(stored)
          ? this.#restore(decodeStoredSegment(origin, segmentFirstSeq(stored), stored))
          : stored;
        if (segment === undefined) break;
        bytes += segment.length;
        if (segments.length > 0 && bytes > maxBytes) break;
        segments.push(segment);
      }
    }, this.#onCorruption);
    return segments;
  }

  tree(origin: string): NodeReader {
    return treeOf(this.flushed, origin);
  }

  restoreWith(restore: (segment: Segment) => Uint8Array | undefined): void {
    this.#restore = restore;
  }

  onCorruption(listener: (corruption: DataCorruption) => void): void {
    this.#onCorruption = listener;
    if (this.#failedReads.retry()) this.#loadRecords();
  }

  async close(): Promise<void> {
    await this.#writes.idle();
    await this.#data.close();
  }

  /** Returns the keys of segments that it changed. */
  #eraseAtOnce(batch: Batch, segments: readonly CheckedSegment[]): Uint8Array[] {
    for (const { entries } of segments) this.erasures.writing(entries);
    // Most clusters have never erased a message.
    if (!this.erasures.any) return [];
    const own = new Batch(batch);
    eraseAtOnce({ batch: own, indexes: this.#indexes, hash: this.#hash, erasures: this.erasures }, segments);
    const changes = own.changes();
    for (const change of changes) batch.add(change);
    return changes.flatMap(({ table, key }) => (table === 'segments' ? [key] : []));
  }

  get #lateCopyParts(): LateCopyParts {
    return { reader: this.flushed, indexes: this.#indexes, erasures: this.erasures, failedReads: this.#failedReads };
  }

  /** A repair may make records readable again, and a log that was cut has lost some records. */
  #changesRecords(changes: readonly Change[]): boolean {
    if (changes.some(({ table }) => table === 'quarantine' || table === 'heads')) return true;
    return changes.length > 0 && this.#failedReads.retry();
  }

  #loadRecords(): void {
    this.#failedReads.clear();
    this.erasures.forgetPositions();
    for (const entry of this.#entriesOf(erasuresTopic)) {
      this.erasures.add(entry, false);
      this.erasedVersions.add(entry);
      hideCopiesNamedBy(this.#lateCopyParts, entry);
    }
    this.schemas.load(this.#entriesOf(schemasTopic));
    this.revocations.load(this.#entriesOf(revocationsTopic));
    this.closedLogs.load(this.#entriesOf(closedLogsTopic));
  }

  *#entriesOf(topic: string): Generator<LocalEntry> {
    for (const { origin, firstSeq, seq } of walkForward(this.flushed, topic)) {
      const record = this.#failedReads.attempt(() => this.#segments.entry(origin, firstSeq, seq));
      if (record !== undefined) yield record.entry;
    }
  }

  #enqueue<Result>(
    bytes: number,
    project: (batch: Batch, caller: PromiseWithResolvers<Result>) => () => void,
  ): Promise<Result> {
    const caller = Promise.withResolvers<Result>();
    this.#writes.add(bytes, (batch) => project(batch, caller), caller.reject);
    return caller.promise;
  }
}

/** Returns the entries of `topic` that `change` erases from `before`. The entries of a log that is cut do not count. */
function erasedRecords(topic: string, before: KeyValueReader, change: Batch): LocalEntry[] {
  const prefix = Uint8Array.of(...topicKey(topic), 0);
  return [...change.changesTo('postings')]
    .filter(({ key }) => equalBytes(key.subarray(0, prefix.length), prefix))
    .flatMap(({ key }) => unlessCorrupted(() => erasedIn(key, before, change)) ?? [])
    .filter((entry) => entry.topic === topic);
}

function erasedIn(postingKey: Uint8Array, before: KeyValueReader, after: KeyValueReader): LocalEntry[] {
  // The scrub deletes malformed keys.
  if (!isPostingKey(postingKey)) return [];
  const { origin, firstSeq } = postingOfKey(postingKey);
  const old = segmentFrom(before, origin, firstSeq);
  const left = segmentAt(after, origin, firstSeq);
  if (left === undefined) return [];
  const seqs = old.records.map((_, i) => firstSeq + i);
  return seqs.filter((seq) => entryIn(left, seq) === undefined).flatMap((seq) => entryIn(old, seq) ?? []);
}
