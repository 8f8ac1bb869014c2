import type { SignedHead } from '@grapevine/shared/log/head.ts';
import type { NodeReader } from '@grapevine/shared/merkle/tree-reader.ts';
import type { ClosedLogs } from '../closed-logs/closed-logs.ts';
import type { LocalEntry } from '../log/archived-record.ts';
import type { NodeRun } from '../log/grown-tree.ts';
import type { Segment } from '../log/segment.ts';
import type { Batch } from './batch.ts';
import type { DataCorruption } from './corruption.ts';
import type { Indexes } from './indexes/indexes.ts';
import type { KeyValueReader } from './key-value.ts';

/** A segment whose signature, sequence and root were verified against its log. Only such segments may be committed. */
export interface CheckedSegment {
  readonly segment: Segment;
  /** The decoded entries; undefined for erased records. */
  readonly entries: readonly (LocalEntry | undefined)[];
  /** Leaf hashes of the records, 32 bytes each, concatenated. They are the message ids. */
  readonly leafHashes: Uint8Array;
  /** The tree nodes that this segment completes, in the order of `Frontier.append`: leaves, then level by level. */
  readonly nodes: readonly NodeRun[];
}

/**
 * A change to stored data, for retention and repair. The function reads and changes `batch` synchronously and without
 * I/O. It must be quick, because commits wait for it. Roots and heads must not change, and the views must still match
 * the logs afterwards.
 */
export type Maintenance<Result> = (batch: Batch, indexes: Indexes) => Result;

/**
 * The write model: one log per origin, with its tree.
 *
 * Invariants:
 * - D1: reads only return flushed data, which a crash cannot undo.
 * - D2: a commit is atomic: all its segments with tree and views, or nothing.
 * - D3: the segments of an origin are contiguous: `commit` rejects a segment whose `firstSeq` is not the size of the
 *   log. Only a pruned range may start earlier, inside a pruned range with which the log ends.
 */
export interface LogStore {
  /** The newest signed head of every origin, in no particular order. */
  heads(): SignedHead[];
  /**
   * Appends segments in order. Resolves once all are flushed and visible, and rejects if none was stored. Calls may
   * overlap; they are committed in call order.
   */
  commit(segments: readonly CheckedSegment[]): Promise<void>;
  /**
   * Runs `change` on the flushed data, after all earlier commits, and writes its changes in one transaction.
   * Resolves with its result once that is flushed and visible. If `change` throws or the write fails, rejects and
   * changes nothing.
   */
  maintain<Result>(change: Maintenance<Result>): Promise<Result>;
  /**
   * The stored bytes of segments of `origin`, from the segment that contains entry `seq`. Stops before exceeding
   * `maxBytes`, but returns at least one segment if there is one. Stops before a segment with corruption that can be
   * detected without hashing, and before a segment whose bodies are in the archive, unless `restoreWith` provides them.
   */
  segmentsFrom(origin: string, seq: number, maxBytes: number): Uint8Array[];
  /** The logs of nodes that are gone, according to the flushed records. */
  readonly closedLogs: ClosedLogs;
  /** The complete tree nodes of `origin`. Reading a missing node throws `PRUNED` or `DataCorruption`. */
  tree(origin: string): NodeReader;
  /** All flushed data, for checks. */
  readonly flushed: KeyValueReader;
  /**
   * Sets the function that returns the bytes of an archived segment as its origin signed it, or undefined if those
   * bytes are not available now.
   */
  restoreWith(restore: (segment: Segment) => Uint8Array | undefined): void;
  /** Call it when a repair has restored an id, because an erasure may have missed that message. */
  reindexed(id: string): void;
  /**
   * Sets the listener for segments that `segmentsFrom` could not read, and for records such as revocations that the
   * store could not load, also before this call. There is only one listener.
   */
  onCorruption(listener: (corruption: DataCorruption) => void): void;
}
