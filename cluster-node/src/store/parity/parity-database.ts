import { rebuildAdvice } from '@grapevine/shared/contracts/cluster/rebuild-advice.ts';
import { ignoreProgress, type OnProgress } from '@grapevine/shared/progress/progress.ts';
import { corrupted, type DataCorruption } from '../corruption.ts';
import { isDiskFull } from '../disk/disk-trouble.ts';
import type { Change, Database, KeyRange, KeyValue, RawDatabase, Table } from '../key-value.ts';
import { buildStripes, noUnfinishedBuild } from './build-stripes.ts';
import { CheckedReader } from './checked-reader.ts';
import { type SegmentOrder, segmentOrderIn, sortSegments } from './segment-order.ts';
import { completeMark } from './stored-stripes.ts';
import type { Stripe } from './stripe.ts';
import { hasSoundKeys, isSearchable, storedRecords } from './striped-records.ts';
import { updateStripes } from './write-stripes.ts';

/** The interface through which the scrub and repairs use the parity. */
export interface ParityCheck {
  /** Checks one stripe at each step, and yields whether it is sound. Throws `DataCorruption` if records are lost. */
  check(dryRun: boolean): Iterable<boolean>;
  /** About how many steps a check has. */
  countStripes(): number;
  /**
   * Tells `listener` where corruption is found, including corruption found before this call. The next write repairs the
   * corruption on the disk.
   */
  onCorruption(listener: (location: string) => void): void;
  /** Segments have no parity, so only the order of their keys can be checked. The next write restores that order. */
  checkSegmentOrder(): SegmentOrder;
}

/**
 * The most corrupted stripes that wait for their repair. Reads also correct additional corrupted stripes, and the scrub
 * finds those stripes again.
 */
const maxWaiting = 1_024;

/**
 * A database that returns what was written to it, or fails. Each transaction also updates the stripes of its records,
 * and each read is checked against the stripes. If the stripes cannot correct some corruption, the database refuses all
 * later writes, because such writes could depend on the records that are lost. See decision 85.
 */
export class ParityDatabase implements Database, ParityCheck {
  readonly wipe: Database['wipe'];
  readonly pack: Database['pack'];
  readonly #database: RawDatabase;
  readonly #reader: CheckedReader;
  readonly #onProgress: OnProgress;
  /** The corrupted stripes that wait for their repair, by `Stripe.name`. */
  readonly #corrupted = new Map<string, Stripe>();
  #segmentOrder: SegmentOrder = 'unknown';
  #isRepairDue: boolean;
  #loss: DataCorruption | undefined;
  /** What was found before there was a listener. */
  readonly #untold = new Set<string>();
  #tell = (location: string): void => void this.#untold.add(location);
  /** Settles with the newest write; undefined if none is under way. */
  #written: Promise<void> | undefined;

  /** If the data has no stripes yet, the first write builds them. */
  constructor(database: RawDatabase, onProgress = ignoreProgress) {
    this.#onProgress = onProgress;
    this.#database = database;
    this.wipe = (...parts) => database.wipe(...parts);
    this.pack = (...parts) => database.pack(...parts);
    this.#reader = new CheckedReader(database, {
      corrected: (stripe) => this.#noteCorruption(stripe),
      lost: (stripe) => this.#stopWriting(stripe),
      stripesCorrupted: () => {
        this.#isRepairDue = true;
        this.#tell('parity');
      },
    });
    this.#isRepairDue = !this.#reader.hasStripes;
  }

  /**
   * Each change can also change a stripe. After records are lost, the journal must accept no write that this database
   * would refuse.
   */
  get spareBytes(): number {
    return this.#loss === undefined ? this.#database.spareBytes / 2 : 0;
  }

  get(table: Table, key: Uint8Array): Uint8Array | undefined {
    return this.#reader.get(table, key);
  }

  range(table: Table, range: KeyRange): Iterable<KeyValue> {
    return this.#reader.range(table, range);
  }

  async write(changes: Iterable<Change>): Promise<void> {
    const all = [...changes];
    const written = this.#written?.then(() => this.#commit(all)) ?? this.#commit(all);
    this.#written = written;
    try {
      await written;
    } finally {
      // After a failure, the writes that were called meanwhile fail too. Later writes may succeed.
      if (this.#written === written) this.#written = undefined;
    }
  }

  check(dryRun: boolean): Iterable<boolean> {
    this.#isRepairDue ||= this.#corrupted.size > 0 || !this.#reader.hasStripes || this.#segmentOrder === 'unsorted';
    return this.#reader.checkAll(dryRun);
  }

  countStripes(): number {
    return this.#database.count('parity');
  }

  checkSegmentOrder(): SegmentOrder {
    this.#segmentOrder = segmentOrderIn(this.#database);
    this.#isRepairDue ||= this.#segmentOrder === 'unsorted';
    return this.#segmentOrder;
  }

  onCorruption(listener: (location: string) => void): void {
    this.#tell = listener;
    for (const location of this.#untold) listener(location);
    this.#untold.clear();
  }

  async reopen(): Promise<void> {
    await this.#database.reopen();
    // Once records are lost, the journal calls `reopen` every second. No write changes the stripes then, so the cached
    // stripes can stay.
    if (this.#loss === undefined) this.#reader.stripes.forget();
  }

  close(): Promise<void> {
    return this.#database.close();
  }

  #noteCorruption(stripe: Stripe): void {
    if (this.#corrupted.has(stripe.name) || this.#corrupted.size === maxWaiting) return;
    this.#corrupted.set(stripe.name, stripe);
    this.#isRepairDue = true;
    this.#tell(stripe.name);
  }

  #stopWriting({ table }: Stripe): never {
    this.#loss ??= corrupted(`Several records of the table ${table} are corrupted. ${rebuildAdvice()}`);
    throw this.#loss;
  }

  async #commit(changes: readonly Change[]): Promise<void> {
    if (this.#loss !== undefined) throw this.#loss;
    if (this.#isRepairDue) await this.#repair();
    await this.#reader.stripes.during(() => {
      const ofStripes = updateStripes(this.#reader, changes) ?? [
        { ...completeMark, value: undefined },
        noUnfinishedBuild,
      ];
      return this.#database.write([...changes, ...ofStripes]);
    });
  }

  async #repair(): Promise<void> {
    try {
      for (const table of new Set(this.#corrupted.values().map(({ table }) => table))) await this.#repairTable(table);
      if (!this.#reader.hasStripes) {
        await buildStripes(this.#database, this.#onProgress);
        this.#reader.trustStripes();
      }
      if (this.#segmentOrder === 'unsorted') {
        await sortSegments(this.#database);
        this.#segmentOrder = 'sorted';
      }
      this.#isRepairDue = this.#corrupted.size > 0;
    } catch (error) {
      if (!isDiskFull(error)) throw error;
      // The disk has no space for the repair. Put it off, so that writes which free space can continue. The next check
      // of the parity makes the repair due again.
      this.#isRepairDue = false;
    }
  }

  async #repairTable(table: Table): Promise<void> {
    const stripes = [...this.#corrupted.values()].filter((stripe) => stripe.table === table);
    const areKeysSound = stripes.every((stripe) => hasSoundKeys(this.#database, stripe));
    // A deletion cannot find a key that is out of order, nor the outdated records that this key has hidden from writes.
    const isOutOfOrder = (): boolean => !areKeysSound && !isSearchable(this.#database, table);
    if (!stripes.every((stripe) => this.#hasSoundLengths(stripe)) || isOutOfOrder()) {
      await this.#database.rewrite(table, ([key, value]) => this.#reader.stripeAt(table, key)?.has(key, value) ?? true);
    }
    for (const { name, from, to } of stripes) {
      const right = Array.from(this.#reader.range(table, { from, to }), ([key, value]) => ({ table, key, value }));
      const stored = storedRecords(this.#database, table, { from, to });
      await this.#database.write([...stored.map(([key]) => ({ table, key, value: undefined })), ...right]);
      this.#corrupted.delete(name);
    }
  }

  /**
   * Whether each stored record has a true key, and a value of the true length. To delete a record, LMDB moves the other
   * records of the page by the stored lengths, so a wrong length would corrupt those records.
   */
  #hasSoundLengths({ table, from, to }: Stripe): boolean {
    const right = this.#reader.range(table, { from, to });
    const lengths = new Map(Array.from(right, ([key, value]) => [key.toHex(), value.length]));
    const stored = storedRecords(this.#database, table, { from, to });
    return stored.every(([key, value]) => lengths.get(key.toHex()) === value.length);
  }
}
