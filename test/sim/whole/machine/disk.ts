import { isPrunedRange, type Segment } from '@grapevine/cluster-node/log/segment.ts';
import type { OpenDatabase } from '@grapevine/cluster-node/node/node-store.ts';
import type { DataDirectory } from '@grapevine/cluster-node/store/data-directory/data-directory.ts';
import { type DiskSpace, overheadBytes, usualSpace } from '@grapevine/cluster-node/store/disk/write-space.ts';
import { sizeOf } from '@grapevine/cluster-node/store/head-record.ts';
import type { Change, KeyValueStore, RawDatabase } from '@grapevine/cluster-node/store/key-value.ts';
import { MemoryKeyValue } from '@grapevine/cluster-node/store/memory-key-value.fixture.ts';
import { ParityDatabase } from '@grapevine/cluster-node/store/parity/parity-database.ts';
import type { StoreObserver } from '@grapevine/cluster-node/store/store-observer.ts';
import type { Vector } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Random } from '@grapevine/shared/ports/random.ts';
import { memoryDirectory } from '../../../fixtures/nodes/memory-directory.ts';
import type { SimProcess } from './sim-process.ts';

export const diskBytes = 256 * 1024 * 1024;
/** Time after which a store that has refused a write looks for room again, in milliseconds. */
const retryMs = 1_000;

/** A node's data directory on its disk. A write is on it completely or not at all. */
export class Disk {
  database = new MemoryKeyValue();
  files = new Map<string, string>();
  usedBytes = 0;
  /** What other programs have stored. */
  otherBytes = 0;
  /** How long a flush takes on average, in milliseconds. */
  flushMs = 1;
  isWriting = false;
  #mostFlushed = new Map<string, number>();
  /** The segments that its node has received with erased entries, or as pruned ranges. */
  readonly #incomplete: Segment[] = [];
  readonly #random: Random;
  /** By this, a node notices that its directory is a copy. */
  identity: string;

  constructor(random: Random) {
    this.#random = random;
    this.identity = `${random.below(2 ** 32)} 1\n`;
  }

  get space(): DiskSpace {
    return { totalBytes: diskBytes, freeBytes: Math.max(0, diskBytes - this.usedBytes - this.otherBytes) };
  }

  /** The most entries of a log that it has had. Only the repair of a fork leaves it with fewer. */
  mostFlushed(origin: string): number {
    return this.#mostFlushed.get(origin) ?? 0;
  }

  /** `mostFlushed` of all logs, at this moment. */
  vector(): Vector {
    return new Map(this.#mostFlushed);
  }

  noteReceived(segment: Segment): void {
    if (segment.records.some(({ kind }) => kind !== 'entry') || isPrunedRange(segment)) this.#incomplete.push(segment);
  }

  /** Whether an entry had its content when it first arrived, even if it was erased later. */
  hasCopied(origin: string, seq: number): boolean {
    const lacksIt = ({ firstSeq, head, records }: Segment): boolean =>
      head.origin === origin && firstSeq <= seq && seq < head.size && records[seq - firstSeq]?.kind !== 'entry';
    return this.mostFlushed(origin) > seq && !this.#incomplete.some(lacksIt);
  }

  /** A copy of the directory, as a backup makes it. */
  copy(): Disk {
    const { database, files, usedBytes } = this;
    const copy = new Disk(this.#random);
    copy.#mostFlushed = new Map(this.#mostFlushed);
    copy.#incomplete.push(...this.#incomplete);
    return Object.assign(copy, { database: database.copy(), files: new Map(files), usedBytes });
  }

  directory(process: SimProcess): DataDirectory {
    return {
      ...memoryDirectory(this.files, { isAlive: () => process.isAlive, flush: () => process.wait(this.flushMs) }),
      databaseIdentity: () => this.identity,
      space: async () => this.space,
    };
  }

  /** Like the journal, it flushes all waiting writes together, and refuses them while the disk has no room. */
  open(process: SimProcess, observer: StoreObserver): OpenDatabase {
    let isOpen = true;
    const database = new ParityDatabase(this.#file(() => isOpen));
    const space = { writtenBytes: 0, appliedBytes: 0 };
    const waiting: ({ readonly changes: readonly Change[] } & PromiseWithResolvers<void>)[] = [];
    let trouble: GrapevineError | undefined;
    const flush = async (): Promise<void> => {
      this.isWriting = false;
      const flushed = waiting.splice(0);
      await database.write(flushed.flatMap(({ changes }) => changes));
      for (const { changes, resolve } of flushed) {
        space.appliedBytes += usualSpace(changes);
        observer.ended(usualSpace(changes));
        resolve();
      }
      observer.transferred(0);
    };
    const awaitRoom = async (): Promise<void> => {
      do await process.wait(retryMs);
      while (this.space.freeBytes < overheadBytes);
      trouble = undefined;
      observer.recovered();
    };
    const write: KeyValueStore['write'] = (given) => {
      const write = { changes: [...given], ...Promise.withResolvers<void>() };
      if (trouble === undefined && this.space.freeBytes < overheadBytes) {
        trouble = new GrapevineError('DISK_FULL', 'The store accepts no writes until there is free space.');
        observer.failed(trouble);
        void awaitRoom();
      }
      if (trouble !== undefined) return Promise.reject(trouble);
      process.hasStalled ||= this.flushMs > 1;
      this.isWriting = true;
      observer.begun();
      space.writtenBytes += usualSpace(write.changes);
      if (waiting.push(write) === 1) void process.wait(2 * this.flushMs * this.#random.float()).then(flush);
      return write.promise;
    };
    // Some of the writes that were under way have reached the disk.
    process.onKilled(() => {
      this.isWriting = false;
      void database.write(waiting.splice(0, this.#random.below(waiting.length + 1)).flatMap(({ changes }) => changes));
      isOpen = false;
    });
    const disk = this;
    return {
      data: {
        get: (table, key) => database.get(table, key),
        range: (table, range) => database.range(table, range),
        write,
        close: async () => void (await waiting.at(-1)?.promise),
        space,
        wipe: async () => {},
        pack: async () => {},
      },
      database: {
        get usedBytes() {
          return disk.usedBytes;
        },
        reusableBytes: 0,
        sizes: () => ({ usedBytes: this.usedBytes, reusableBytes: 0, byTable: new Map() }),
      },
      parity: database,
      release: () => {},
    };
  }

  /** The database as one process has opened it. The writes of a killed process never end. */
  #file(isOpen: () => boolean): RawDatabase {
    const { database } = this;
    const never = new Promise<void>(() => {});
    return {
      spareBytes: database.spareBytes,
      get: (table, key) => database.get(table, key),
      range: (table, range) => database.range(table, range),
      scan: (table) => database.scan(table),
      count: (table) => database.count(table),
      write: async (changes) => (isOpen() ? this.#apply([...changes]) : never),
      rewrite: (table, keeps) => (isOpen() ? database.rewrite(table, keeps) : never),
      wipe: () => database.wipe(),
      pack: () => database.pack(),
      reopen: () => database.reopen(),
      close: () => database.close(),
    };
  }

  #apply(changes: readonly Change[]): void {
    for (const change of changes) {
      const sizeWith = (value: Uint8Array | undefined): number => (value ? change.key.length + value.length : 0);
      this.usedBytes += sizeWith(change.value) - sizeWith(this.database.get(change.table, change.key));
      void this.database.write([change]);
      if (change.table !== 'heads') continue;
      const origin = change.key.toHex();
      this.#mostFlushed.set(origin, Math.max(this.mostFlushed(origin), sizeOf(this.database, origin)));
    }
  }
}
