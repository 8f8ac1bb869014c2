import type { TreeHash } from '@grapevine/shared/merkle/tree-hash.ts';
import type { LocalEntry } from '../log/archived-record.ts';
import type { Segment } from '../log/segment.ts';
import { Batch } from '../store/batch.ts';
import { DataCorruption, unlessCorrupted } from '../store/corruption.ts';
import { unconfirmedEntries } from '../store/erasure-notes/unconfirmed-entries.ts';
import type { Indexes } from '../store/indexes/indexes.ts';
import { hasQuarantine } from '../store/quarantine.ts';
import { entryIn, segmentAt } from '../store/stored-log.ts';
import { carriersOf, hasHidden } from '../views/duplicates.ts';
import { type ErasedKey, storedCopiesOf } from '../views/erasure/erased-keys.ts';
import { type ErasedEntry, eraseEntries } from '../views/erasure/erasure.ts';
import type { PostedMessage } from '../views/postings.ts';
import { locate } from '../views/reading/locate.ts';
import { noWork, type UnfinishedMessage, type UnfinishedWork } from './unfinished-work.ts';

/**
 * Bytes of segments that one slice reads. Commits wait a few milliseconds meanwhile. A slice always reads at least one
 * segment, whatever its size, so that it makes progress.
 */
const maxSliceBytes = 128 * 1024;
/**
 * Each segment or topic is charged as at least this many bytes. Otherwise one slice could check millions of segments
 * that need no work.
 */
const minBytes = 256;

/** One transaction of retention: a limited amount of work on one batch. */
export class Slice {
  readonly batch: Batch;
  readonly #indexes: Indexes;
  readonly #hash: TreeHash;
  readonly erased: ErasedEntry[] = [];
  /** Segments that could not be read, to be reported for repair. */
  readonly corruption: DataCorruption[] = [];
  /** Messages that would be erased if no work queue needed them. */
  readonly unfinished: UnfinishedMessage[] = [];
  readonly #work: UnfinishedWork;
  readonly #nowMs: number;
  #bytes = 0;
  #hasQuarantine: boolean | undefined;
  #hasDuplicates: boolean | undefined;
  /** The segment that `entryAt` has read last. Neighbouring records mostly name entries of the same segment. */
  #segment: Segment | undefined;

  /** `nowMs` is as for `eraseEntries`. */
  constructor(batch: Batch, indexes: Indexes, hash: TreeHash, work: UnfinishedWork = noWork, nowMs = 0) {
    this.batch = batch;
    this.#indexes = indexes;
    this.#hash = hash;
    this.#work = work;
    this.#nowMs = nowMs;
  }

  /** Whether a work queue still has to process a message. */
  isNeeded(topic: string, message: Pick<PostedMessage, 'origin' | 'seq'>): boolean {
    return this.#work.isNeeded(topic, message);
  }

  /**
   * Returns the unsettled jobs because of which a message has to stay: the message itself, or else its duplicates.
   * Without the message, a group would treat a duplicate as a separate job. `read` returns the message's entry. Throws
   * `DataCorruption`.
   */
  unfinishedFor(message: UnfinishedMessage, read: () => LocalEntry | undefined): UnfinishedMessage[] {
    const { topic, origin, seq } = message;
    if (this.isNeeded(topic, message)) return [{ topic, origin, seq }];
    // Most stores have no duplicates, and the search would read the segment of each message once more.
    this.#hasDuplicates ??= hasHidden(this.batch);
    const entry = this.#hasDuplicates ? read() : undefined;
    if (entry?.idempotencyKey === undefined) return [];
    return carriersOf(this.batch, this.#indexes, entry.author, entry.idempotencyKey, (corruption) =>
      this.skip(corruption),
    )
      .map((found) => found.entry)
      .filter((other) => other.topic === topic && this.isNeeded(topic, other))
      .map((other) => ({ topic, origin: other.origin, seq: other.seq }))
      .toArray();
  }

  get isFull(): boolean {
    return this.#bytes >= maxSliceBytes;
  }

  /** Charges bytes that were read to the slice's limit. */
  spend(bytes: number): void {
    this.#bytes += Math.max(bytes, minBytes);
  }

  /**
   * Whether some segment waits for its repair. That segment may contain any message, even a message that the views do
   * not list.
   */
  get hasQuarantine(): boolean {
    this.#hasQuarantine ??= hasQuarantine(this.batch);
    return this.#hasQuarantine;
  }

  /**
   * What this node has of the message `id`. A message that is pruned or has not arrived is `unknown`. A message that is
   * erased, but perhaps by mistake, is `unconfirmed`. Throws `DataCorruption`.
   */
  stateOf(id: string): 'stored' | 'erased' | 'unconfirmed' | 'unknown' {
    this.spend(minBytes);
    const position = locate(this.batch, this.#indexes, id);
    if (position === undefined) return 'unknown';
    if (this.entryAt(position) !== undefined) return 'stored';
    return unconfirmedEntries.has(this.batch, position.origin, position.seq) ? 'unconfirmed' : 'erased';
  }

  /** Returns undefined if the entry is erased. Throws `DataCorruption`. */
  entryAt({ origin, seq }: Pick<PostedMessage, 'origin' | 'seq'>): LocalEntry | undefined {
    if (this.#segment?.origin !== origin || seq < this.#segment.firstSeq || seq >= this.#segment.head.size) {
      this.#segment = segmentAt(this.batch, origin, seq);
      this.spend(this.#segment?.bytes.length ?? 0);
    }
    return this.#segment && entryIn(this.#segment, seq);
  }

  /** The other messages with the author and idempotency key of `entry`, which are hidden as its duplicates. */
  *duplicatesOf(entry: LocalEntry): Generator<PostedMessage> {
    const { author, idempotencyKey } = entry;
    if (idempotencyKey === undefined) return;
    const onCorruption = (corruption: DataCorruption): void => this.skip(corruption);
    for (const found of carriersOf(this.batch, this.#indexes, author, idempotencyKey, onCorruption)) {
      const { hlc, origin, seq } = found.entry;
      if (hlc !== entry.hlc || origin !== entry.origin) yield { hlc, origin, seq, firstSeq: found.segment.firstSeq };
    }
  }

  /** Whether this node still stores a late copy of an erased message. Throws `DataCorruption`. */
  hasCopiesOf(erased: ErasedKey): boolean {
    this.spend(minBytes);
    return storedCopiesOf(this.batch, this.#indexes, erased).length > 0;
  }

  /** Erases the entries `seqs`, in ascending order, of a segment. Leaves a corrupted segment as it is. */
  erase(segment: Segment, seqs: readonly number[]): void {
    this.unlessCorrupted(() => this.eraseOrThrow(segment, seqs));
  }

  eraseOrThrow(segment: Segment, seqs: readonly number[]): void {
    this.#segment = undefined;
    // Use a separate batch, because partial changes to a corrupted segment must not be written.
    const own = new Batch(this.batch);
    this.erased.push(...eraseEntries(own, this.#indexes, this.#hash, segment, seqs, this.#nowMs));
    for (const change of own.changes()) this.batch.add(change);
  }

  /** Returns what `read` returns. If that finds corruption, records it and returns undefined. */
  unlessCorrupted<Result>(read: () => Result): Result | undefined {
    return unlessCorrupted(read, (corruption) => this.corruption.push(corruption));
  }

  /** Records an error caused by corruption. Throws any other error. */
  skip(error: unknown): void {
    if (!(error instanceof DataCorruption)) throw error;
    this.corruption.push(error);
  }
}
