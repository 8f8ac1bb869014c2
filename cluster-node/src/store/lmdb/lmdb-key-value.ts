import { appendFileSync, existsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { compareBytes, copyOf } from '@grapevine/shared/encoding/bytes.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { makeDirectory } from '@grapevine/shared/files/make-directory.ts';
import type { Database as LmdbDatabase, RangeOptions, RootDatabase } from 'lmdb';
import { z } from 'zod';
import { diskTrouble } from '../disk/disk-trouble.ts';
import { diskSpace, requireSpace } from '../disk/file-system-space.ts';
import { marginBytes, overheadBytes, transactionSpace, usualSpace } from '../disk/write-space.ts';
import {
  type Change,
  type KeyRange,
  type KeyValue,
  type RawDatabase,
  type Table,
  type TableKey,
  tables,
} from '../key-value.ts';
import { metaKey } from '../keys.ts';
import { corruptedDatabase, explainCorruption } from './lmdb-corruption.ts';
import { open } from './load-lmdb.ts';
import { carefulDeletion, type PackedFile, packingChanges } from './pack-pages.ts';
import { withReadersInMemory } from './readers-in-memory.ts';
import { type InTurn, type PageCounts, wipePages } from './wipe-pages.ts';

type BinaryDatabase = LmdbDatabase<Uint8Array, Uint8Array>;

interface OpenOptions {
  readonly readOnly: boolean;
}

export interface DatabaseSizes {
  readonly usedBytes: number;
  readonly reusableBytes: number;
  /** Bytes of each table's pages. The rest of `usedBytes` are LMDB's own records. */
  readonly byTable: ReadonlyMap<Table, number>;
}

const binary = { encoding: 'binary', keyEncoding: 'binary' } as const;

/** With an empty start, the cursor begins at the first record without a search. */
const wholeTable: RangeOptions = { start: new Uint8Array(0) };

/**
 * If the disk has fewer free bytes than this, `#commit` makes LMDB reuse freed pages before a large transaction, so
 * that the file does not grow without need. The value is the size of four full journals.
 */
const tightBytes = 32 * 1024 * 1024;
/**
 * `#commit` adds two empty transactions before a transaction that is larger than this. Smaller transactions make the
 * file grow too little to be worth that.
 */
const largeBytes = 64 * 1024;
const withoutEffect: readonly Change[] = [
  { table: 'meta', key: metaKey('unused'), value: new Uint8Array(0) },
  { table: 'meta', key: metaKey('unused'), value: undefined },
];

/** One LMDB environment in a directory, with one database per table. Nothing else may open it at the same time. */
export class LmdbKeyValue implements RawDatabase {
  spareBytes = Number.POSITIVE_INFINITY;
  readonly #directory: string;
  readonly #options: OpenOptions;
  #env: RootDatabase<Uint8Array, Uint8Array> | undefined;
  /** Empty while the environment is closed. A read from a closed environment would end the process some time later. */
  #databases: ReadonlyMap<Table, BinaryDatabase> = new Map();
  /** Identifies the opened file, even if another file has its name now. */
  readonly #identity: string | undefined;
  /** Settles with the newest write. */
  #written: Promise<void> = Promise.resolve();
  /** Kept until the next transaction, because the free space is measured every second. */
  #pageCounts: PageCounts | undefined;

  private constructor(directory: string, options: OpenOptions) {
    this.#directory = directory;
    this.#options = options;
    this.#open();
    this.#identity = identityOf(directory);
  }

  /** Throws `DATA_DIR_UNUSABLE` if LMDB cannot open the file, or if it does not exist and `readOnly` is set. */
  static open(directory: string, options: OpenOptions): LmdbKeyValue {
    if (options.readOnly) requireDatabase(directory);
    return new LmdbKeyValue(directory, options);
  }

  get(table: Table, key: Uint8Array): Uint8Array | undefined {
    if (this.#isTableMissing(table)) return undefined;
    try {
      // LMDB lends a value only until the next read. A pooled copy that is cached would keep its whole pool alive.
      const lent = this.#database(table).getBinaryFast(key);
      return lent === undefined ? undefined : copyOf(lent);
    } catch (error) {
      throw explainCorruption(error);
    }
  }

  /**
   * Reads in chunks, and closes LMDB's cursor before it yields. An open cursor holds a snapshot, whose pages are
   * neither reused nor wiped, so a caller that abandons the iterator must not be able to leave a cursor open.
   */
  *range(table: Table, { from, to, reverse = false, expected = 1 }: KeyRange): Generator<KeyValue> {
    if (this.#isTableMissing(table)) return;
    let bounds: Bounds = reverse
      ? { start: to, exclusiveStart: true, end: from, inclusiveEnd: true, reverse }
      : { start: from, end: to };
    // Many callers need only the first pair.
    for (let limit = expected; ; limit = Math.min(4 * limit, maxChunkPairs)) {
      const { pairs, continueAfter, failure } = readChunk(this.#database(table), bounds, limit);
      yield* pairs;
      if (failure !== undefined) throw explainCorruption(failure);
      if (continueAfter === undefined) return;
      bounds = { ...bounds, start: continueAfter, exclusiveStart: true };
    }
  }

  *scan(table: Table): Generator<KeyValue> {
    try {
      const database = this.#database(table);
      let { entryCount: left } = entryCountSchema.parse(database.getStats());
      for (const { key, value } of database.getRange(wholeTable)) {
        left--;
        yield [key, value];
      }
      // lmdb mistakes a key whose length has become 0 for the end of the table. A rewrite would then drop all records
      // after it.
      if (left > 0) throw corruptedDatabase(`${left} records of the table ${table} cannot be reached`);
    } catch (error) {
      throw explainCorruption(error);
    }
  }

  count(table: Table): number {
    return this.#isTableMissing(table) ? 0 : entryCountSchema.parse(this.#database(table).getStats()).entryCount;
  }

  async rewrite(table: Table, keeps: (record: KeyValue) => boolean): Promise<void> {
    const bytes = this.scan(table)
      .filter(keeps)
      .reduce((sum, [key, value]) => sum + usualSpace([{ table, key, value }]), 0);
    await requireSpace(this.#directory, bytes + overheadBytes, () => this.reusableBytes);
    const database = this.#database(table);
    const transaction = database.useReadTransaction();
    try {
      database.transactionSync(() => {
        database.clearSync();
        for (const { key, value } of database.getRange({ ...wholeTable, transaction })) {
          if (keeps([key, value])) database.putSync(key, value);
        }
      });
    } finally {
      transaction.done();
      this.#pageCounts = undefined;
    }
  }

  write(changes: Iterable<Change>): Promise<void> {
    const all = [...changes];
    const deleted = all.filter(({ table, value }) => value === undefined && table === 'segments').map(({ key }) => key);
    // Segments contain the texts of messages. Deleting a segment must leave no copies where a later wipe would not find
    // them.
    const careful = (): Change[] => [...carefulDeletion(this.#packedFile(), 'segments', deleted), ...all];
    return this.#enqueue(deleted.length === 0 ? () => all : careful);
  }

  /** Bytes of all pages with data. The file is larger by its free pages, which later writes use. */
  get usedBytes(): number {
    const { all, free, bytes } = this.#pages;
    return (all - free) * bytes;
  }

  /** Bytes of the free pages inside the file; 0 while it is closed. */
  get reusableBytes(): number {
    return this.#env === undefined ? 0 : this.#pages.free * this.#pages.bytes;
  }

  get #pages(): PageCounts {
    this.#pageCounts ??= countPages(this.#databases.values(), 0);
    return this.#pageCounts;
  }

  /** Reads only LMDB's counters, so it takes the same time for any amount of data. Throws while it is closed. */
  sizes(): DatabaseSizes {
    const bytesOf = (table: Table): number =>
      this.#isTableMissing(table) ? 0 : this.#pages.bytes * pagesOf(treeSchema.parse(this.#database(table).getStats()));
    const byTable = new Map(tables.map((table) => [table, bytesOf(table)]));
    return { usedBytes: this.usedBytes, reusableBytes: this.reusableBytes, byTable };
  }

  async reopen(): Promise<void> {
    this.#requireFile();
    await this.close();
    this.#open();
  }

  wipe(locations: readonly TableKey[], inTurn: InTurn, stop: AbortSignal): Promise<void> {
    const file = {
      pages: () => countPages(this.#databases.values(), statSync(dataFile(this.#directory)).size),
      keys: this.#keys.bind(this),
      // Wiping occupies all free pages of the file, so they do not count as free space.
      spareBytes: () => requireSpace(this.#directory, overheadBytes + marginBytes),
      write: (changes: readonly Change[]) => this.#enqueue(() => changes),
    };
    return wipePages(file, locations, inTurn, stop);
  }

  async pack(table: Table, range: KeyRange, inTurn: InTurn): Promise<void> {
    let refusal: unknown;
    await inTurn(async () => {
      let changes: Change[];
      try {
        changes = packingChanges(this.#packedFile(), table, range);
        await this.#requireSpace(changes);
      } catch (error) {
        // Throwing inside `inTurn` would be treated as a failed write, after which the store refuses publishes for a
        // while.
        refusal = error;
        return;
      }
      if (changes.length > 0) await this.#enqueue(() => changes);
    });
    if (refusal !== undefined) throw refusal;
  }

  /** Throws after closing if a reader was still open, which is a defect of this class. */
  async close(): Promise<void> {
    const env = this.#env;
    if (env === undefined) return;
    this.#env = undefined;
    this.#databases = new Map();
    this.#pageCounts = undefined;
    // An open reader does harm only where pages are reused or wiped.
    const readers = this.#options.readOnly ? 0 : countOpenReaders(env);
    await env.close();
    if (readers > 0) throw new Error(`Expected no open reader of the database at its end, found ${readers}.`);
  }

  #open(): void {
    const env = openEnvironment(this.#directory, this.#options);
    try {
      this.#databases = databasesOf(env);
    } catch (error) {
      // Nothing was written, so the environment closes at once.
      void env.close();
      throw explainCorruption(error);
    }
    this.#env = env;
  }

  async #commit(changes: readonly Change[]): Promise<void> {
    // If the file was removed, LMDB would continue in a file without a name, and the next start would not find the
    // data.
    this.#requireFile();
    // LMDB prints to standard error when a page does not fit, calls it an I/O error, and sometimes ends the process.
    const freeBytes = await this.#requireSpace(changes);
    // `marginBytes` is subtracted twice: once to keep it free for later transactions, and once because this transaction
    // may have been allowed to use it (see `transactionSpace`).
    this.spareBytes = freeBytes - 2 * marginBytes;
    if (freeBytes < tightBytes && usualSpace(changes) > largeBytes) {
      // LMDB uses a free page only after two more transactions. Without them, the file would grow in spite of the pages
      // that retention has just freed, and the file never shrinks.
      await this.#transact(withoutEffect);
      await this.#transact(withoutEffect);
    }
    await this.#transact(changes);
  }

  async #transact(changes: readonly Change[]): Promise<void> {
    if (this.#env === undefined) throw closed();
    try {
      await this.#env.batch(() => {
        for (const { table, key, value } of changes) {
          const database = this.#database(table);
          void (value === undefined ? database.remove(key) : database.put(key, value));
        }
      });
    } catch (error) {
      const cause = await commitErrorOf(error);
      // LMDB calls it an I/O error when only a part of its pages fitted on the disk.
      const isFull = ((await diskSpace(this.#directory))?.freeBytes ?? Number.POSITIVE_INFINITY) < marginBytes;
      throw diskTrouble(
        isFull ? new Error('No space left for the database to grow.', { cause }) : explainCorruption(cause),
      );
    } finally {
      this.#pageCounts = undefined;
    }
  }

  #requireSpace(changes: readonly Change[]): Promise<number> {
    return requireSpace(this.#directory, transactionSpace(changes), () => this.reusableBytes);
  }

  /** Calls `changes` after all earlier writes, and applies exactly the changes that it returns. */
  #enqueue(changes: () => readonly Change[]): Promise<void> {
    const written = this.#written.then(() => this.#commit(changes()));
    this.#written = written;
    return written.catch((error: unknown) => {
      // Writes called meanwhile fail with this write. Later writes may succeed.
      if (this.#written === written) this.#written = Promise.resolve();
      throw error;
    });
  }

  #packedFile(): PackedFile {
    return {
      pageBytes: this.#pages.bytes,
      keys: this.#keys.bind(this),
      shortValue: (of: Table, key: Uint8Array, maxBytes: number) => {
        const lent = this.#database(of).getBinaryFast(key);
        return lent === undefined || lent.length > maxBytes ? undefined : copyOf(lent);
      },
    };
  }

  #keys(table: Table, { from, to, reverse = false }: KeyRange, limit: number): Uint8Array[] {
    const bounds = reverse ? { start: to, exclusiveStart: true, end: from, reverse } : { start: from, end: to };
    return [...this.#database(table).getKeys({ ...bounds, limit })];
  }

  #requireFile(): void {
    if (identityOf(this.#directory) === this.#identity) return;
    throw new GrapevineError('DISK_FAILED', 'The file data.mdb was removed or replaced while it was in use.');
  }

  /** The data of an earlier release can be missing a table until the database is opened for writing. */
  #isTableMissing(table: Table): boolean {
    return this.#options.readOnly && this.#env !== undefined && !this.#databases.has(table);
  }

  #database(table: Table): BinaryDatabase {
    const database = this.#databases.get(table);
    if (database === undefined) throw closed();
    return database;
  }
}

/** Limits of what a range reads ahead. Larger chunks would save few seeks, and waste more if the caller stops early. */
const maxChunkPairs = 256;
const maxChunkBytes = 64 * 1024;

type Bounds = RangeOptions & { readonly start: Uint8Array };

interface Chunk {
  readonly pairs: readonly KeyValue[];
  /** The last key, if more may follow. */
  readonly continueAfter?: Uint8Array;
  /** Why the pair after `pairs` cannot be read. The pairs before a corrupted page are still valid. */
  readonly failure?: unknown;
}

function readChunk(database: BinaryDatabase, bounds: Bounds, limit: number): Chunk {
  const pairs: KeyValue[] = [];
  const order = bounds.reverse === true ? -1 : 1;
  let bytes = 0;
  try {
    for (const { key, value } of database.getRange(bounds)) {
      // Only a corrupted key can lie before the start. A reader that continued from it would run in circles.
      if (compareBytes(key, bounds.start) * order < 0) continue;
      pairs.push([key, value]);
      bytes += value.length;
      if (pairs.length === limit || bytes >= maxChunkBytes) return { pairs, continueAfter: key };
    }
    return { pairs };
  } catch (failure) {
    return { pairs, failure };
  }
}

/** Counts the snapshots that cursors hold. LMDB lists a reader as `PID THREAD TRANSACTION`, an idle reader with `-`. */
function countOpenReaders(env: RootDatabase<Uint8Array, Uint8Array>): number {
  env.resetReadTxn();
  return env.readerList().match(/^ *\d+ +\w+ +\d+$/gm)?.length ?? 0;
}

function openEnvironment(directory: string, options: OpenOptions): RootDatabase<Uint8Array, Uint8Array> {
  const openIn = (path: string): RootDatabase<Uint8Array, Uint8Array> =>
    open<Uint8Array, Uint8Array>(path, {
      ...binary,
      ...options,
      // Without overlapping sync, a transaction becomes visible only after its fsync. So everything that can be read is
      // durable.
      overlappingSync: false,
      // `batch` already groups changes. With both, lmdb would create a promise that nothing handles, and its rejection
      // would end the process.
      eventTurnBatching: false,
      maxDbs: tables.length,
    });
  try {
    makeDirectory(directory);
    // A start without shared memory needs this file. If a tool created it, it could belong to another user.
    if (!options.readOnly) appendFileSync(join(directory, 'lock.mdb'), '');
    return withReadersInMemory(dataFile(directory), openIn);
  } catch (error) {
    const explained = explainCorruption(error);
    const reason = explained instanceof Error ? explained.message : String(explained);
    throw new GrapevineError('DATA_DIR_UNUSABLE', `Cannot open the database in ${directory}: ${reason}`, {
      cause: error,
    });
  }
}

function closed(): GrapevineError {
  return new GrapevineError('UNAVAILABLE', 'The database is closed.', { retryAfterSeconds: 1 });
}

function databasesOf(env: RootDatabase<Uint8Array, Uint8Array>): ReadonlyMap<Table, BinaryDatabase> {
  const all = tables.map((table): [Table, BinaryDatabase] => [table, env.openDB({ ...binary, name: table })]);
  return new Map(all.filter(([, database]) => database !== undefined));
}

const entryCountSchema = z.object({ entryCount: z.number() });
const treeSchema = z.object({
  treeBranchPageCount: z.number(),
  treeLeafPageCount: z.number(),
  overflowPages: z.number(),
});
const statsSchema = treeSchema.extend({
  pageSize: z.number(),
  lastPageNumber: z.number(),
  /** The tree of all databases. */
  root: treeSchema,
  /** The tree of free pages. */
  free: treeSchema,
});
/** The file starts with two pages that point to the trees. */
const metaPages = 2;

function pagesOf(tree: z.infer<typeof treeSchema>): number {
  return tree.treeBranchPageCount + tree.treeLeafPageCount + tree.overflowPages;
}

function countPages(databases: Iterable<BinaryDatabase>, fileBytes: number): PageCounts {
  const stats = Array.from(databases, (database) => statsSchema.parse(database.getStats()));
  const [first] = stats;
  if (first === undefined) throw closed();
  const used = [...stats, first.root, first.free].reduce((sum, tree) => sum + pagesOf(tree), metaPages);
  const all = first.lastPageNumber + 1;
  return { all, free: all - used, onDisk: Math.floor(fileBytes / first.pageSize), bytes: first.pageSize };
}

/** The file that contains all data of the database in `directory`. */
export function dataFile(directory: string): string {
  return join(directory, 'data.mdb');
}

/** Returns undefined if the file does not exist. */
function identityOf(directory: string): string | undefined {
  const found = statSync(dataFile(directory), { throwIfNoEntry: false });
  return found === undefined ? undefined : `${found.dev}/${found.ino}`;
}

/**
 * Returns the reason of a failed commit. lmdb attaches it to the error as a rejected promise, which would end the
 * process if nothing handled it.
 */
async function commitErrorOf(error: unknown): Promise<unknown> {
  const reason: unknown = error instanceof Error && 'commitError' in error ? error.commitError : undefined;
  return Promise.resolve(reason).then(
    () => error,
    (rejection: unknown) => rejection,
  );
}

/** Throws `DATA_DIR_UNUSABLE` if the directory contains no database. */
export function requireDatabase(directory: string): void {
  if (existsSync(dataFile(directory))) return;
  throw new GrapevineError('DATA_DIR_UNUSABLE', `Expected a database in ${directory}, found none.`);
}
