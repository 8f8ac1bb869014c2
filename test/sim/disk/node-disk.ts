import type { LogReader } from '@grapevine/cluster-node/replication/core/ports.ts';
import type { KeyValueReader } from '@grapevine/cluster-node/store/key-value.ts';
import type { CheckedSegment } from '@grapevine/cluster-node/store/log-store.ts';
import type { IndexedLogStore } from '@grapevine/cluster-node/views/indexed-log-store.ts';
import type { Views } from '@grapevine/cluster-node/views/views.ts';
import type { SignedHead } from '@grapevine/shared/log/head.ts';

/** Decides when a disk's writes end, and whether they fail. */
export interface DiskSchedule {
  /** Calls `run` when the write that begins now is on the disk. */
  afterWrite(run: () => void): void;
  /** The error of a write that ends now, if it fails. */
  failure(): Error | undefined;
  /** Called when new data can be read. */
  flushed(): void;
}

/** A node's disk in simulated time. Data can be read only once it is flushed; a crash loses the rest. */
export interface NodeDisk {
  /** The log store that the replica reads; replaced by each `open`. */
  readonly log: LogReader;
  /** The node's read model, if this kind of disk has one. */
  readonly views: Views | undefined;
  /** All keys and values on the disk, if this kind of disk uses the node's own store. */
  readonly data: KeyValueReader | undefined;
  /** Prepares the disk for a process that starts. */
  open(): Promise<void>;
  /** As `LogStore.commit`. */
  commit(segments: readonly CheckedSegment[]): Promise<void>;
  /**
   * The process has ended. With `keepsWrite`, the oldest pending write is kept whole: it was on the disk, but its
   * completion was not reported yet. A write is never torn, since its checksum would not match. Returns whether a write
   * was kept.
   */
  crash(keepsWrite: boolean): boolean;
  /** Makes a backup of all flushed data; calling the result restores it. Only while no process runs. */
  backUp(): () => void;
  /** Erases everything. Only while no process runs. */
  wipe(): void;
  /** The content of the disk, whether a process runs or not. */
  heads(): SignedHead[];
  /** The store behind `log`, if this kind of disk uses the node's own. */
  readonly store: IndexedLogStore | undefined;
  /** Bytes of all segments of `origin`, in order. */
  segments(origin: string): Uint8Array[];
}
