/** The tables of a node's data. Keys are ordered by their bytes. `keys.ts` describes the keys of each table. */
export const tables = [
  'meta',
  'heads',
  'origins',
  'segments',
  'tiles',
  'topics',
  'postings',
  'hidden',
  'runs',
  'quarantine',
  'forks',
  'retention',
  'parity',
] as const;

export type Table = (typeof tables)[number];

export interface KeyRange {
  /** The lowest key, inclusive. */
  readonly from: Uint8Array;
  /** The upper bound, exclusive. */
  readonly to: Uint8Array;
  /** Returns the highest key first. */
  readonly reverse?: boolean;
  /** How many pairs the caller will probably read. It affects only the speed. */
  readonly expected?: number;
}

export type KeyValue = readonly [key: Uint8Array, value: Uint8Array];

export interface KeyValueReader {
  /** Returns the value, or `undefined` if there is none. Nothing changes the returned bytes afterwards. */
  get(table: Table, key: Uint8Array): Uint8Array | undefined;
  /**
   * Reads lazily. The result is only consistent within one turn of the event loop, so never keep an iterator across an
   * `await`. An iterator holds no resource of the store, and may be abandoned.
   */
  range(table: Table, range: KeyRange): Iterable<KeyValue>;
}

/** Sets a key to `value`, or deletes it if `value` is undefined. */
export interface Change {
  readonly table: Table;
  readonly key: Uint8Array;
  readonly value: Uint8Array | undefined;
}

/** An ordered key-value store for all of a node's data. Reads only return flushed data. */
export interface KeyValueStore extends KeyValueReader {
  /**
   * Applies all changes or none. Resolves once they are flushed and visible, and rejects if none was applied. Calls may
   * overlap. They take effect in call order. If one fails, so do all calls made after it until its failure is known.
   * Keys and values must not change until the promise settles.
   */
  write(changes: Iterable<Change>): Promise<void>;
  close(): Promise<void>;
}

/** Where a value is or was. */
export type TableKey = Pick<Change, 'table' | 'key'>;

/** A store with a file of its own. */
export interface Database extends KeyValueStore {
  /** Space that later writes can take even if they reuse no page, as far as it was known at the last write. */
  readonly spareBytes: number;
  /**
   * Closes the files and opens them again. Use it after a failed write, because its outcome is unknown. No write may be
   * under way. Throws if the files were replaced meanwhile.
   */
  reopen(): Promise<void>;
  /**
   * Overwrites what deleted and replaced values left in the file. `locations` are the tables and keys of these values.
   * Calls `inTurn` with one short transaction after another, and waits for each transaction. Rejects with the reason of
   * `stop`.
   */
  wipe(
    locations: readonly TableKey[],
    inTurn: (write: () => Promise<void>) => Promise<void>,
    stop: AbortSignal,
  ): Promise<void>;
  /**
   * Frees the space that values of a short range left when shorter values replaced them. Calls `inTurn` with one
   * transaction, which changes no content. Throws `DISK_FULL` outside of that transaction.
   */
  pack(table: Table, range: KeyRange, inTurn: (write: () => Promise<void>) => Promise<void>): Promise<void>;
}

export interface ScannedReader extends KeyValueReader {
  /**
   * All records of a table as they lie in the file, even if corruption has put keys out of order. The iterator holds a
   * snapshot, so finish or close it before the next write.
   */
  scan(table: Table): Iterable<KeyValue>;
  /** The number of records in a table, without reading them. */
  count(table: Table): number;
}

/** A database that returns whatever its file has. */
export interface RawDatabase extends Database, ScannedReader {
  /**
   * Rewrites a table in one transaction, with the records of `scan` that `keeps` accepts. No write may be under way.
   * Rejects with `DISK_FULL` if there is no space for a second copy of these records.
   */
  rewrite(table: Table, keeps: (record: KeyValue) => boolean): Promise<void>;
}
