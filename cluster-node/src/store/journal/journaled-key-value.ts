import { equalBytes } from '@grapevine/shared/encoding/bytes.ts';
import type { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { Batch } from '../batch.ts';
import { corrupted, readStored } from '../corruption.ts';
import { diskTrouble } from '../disk/disk-trouble.ts';
import { mostSpace } from '../disk/write-space.ts';
import type {
  Change,
  Database,
  KeyRange,
  KeyValue,
  KeyValueReader,
  KeyValueStore,
  Table,
  TableKey,
} from '../key-value.ts';
import { outdatedViews } from '../schema.ts';
import { type StoreObserver, silentObserver } from '../store-observer.ts';
import { changesLength, decodeChanges, encodeChanges } from './changes.ts';
import { createJournal, hasJournal, readJournal, removeUnfinishedJournal, usedJournal } from './journal.ts';
import { fileBytes, journalNames, maxPayloadBytes } from './journal-format.ts';
import {
  isWrittenByOldRelease,
  type JournalPosition,
  newPosition,
  type OpenPosition,
  positionChanges,
  readPosition,
  withNewSalt,
} from './journal-position.ts';
import { JournalWriter } from './journal-writer.ts';
import { UnappliedWrites, type WrittenSpace } from './unapplied-writes.ts';

/**
 * How long the newest record of the journal waits for its transfer to the database, in milliseconds. This is short
 * because no later record confirms it: after a crash, corruption of this record would look like a write that never
 * finished.
 */
const applyDelayMs = 250;
/**
 * While writes keep arriving, the transfer is put off for this many milliseconds. More changes then replace each other
 * and need not be written, and there are fewer transactions. But reads search all waiting changes.
 */
const putOffMs = 1_000;
/**
 * Waiting changes of this many bytes are applied immediately. That is a quarter of the journal, so writers seldom wait
 * for space in it. Each transaction delays some writes to the journal, because they share the disk.
 */
const applyBytes = 2 * 1024 * 1024;
/** Milliseconds between attempts to recover after a failure. */
const retryMs = 1_000;

/**
 * A database with a write-ahead journal. A write is durable and visible once it is in the journal. The database
 * receives it a little later, with many writes in one transaction. After a crash, the database has the state after some
 * earlier transaction, and the journal contains all writes since then.
 *
 * The journal takes only what the database is sure to have space for, because a record that the database cannot take
 * would block all later writes, including writes that free space. Other writes go directly to the database.
 *
 * If a write or a sync fails, it is unknown what reached the disk, and a later successful sync proves nothing (Rebello
 * et al., "Can applications recover from fsync failures?", 2020). So the store then rejects all writes, while reads
 * continue from the acknowledged state. Every second it tries to recover without relying on the old files: it reopens
 * the database, writes everything acknowledged to it from memory, invalidates the old journal in the same transaction,
 * and creates a new journal.
 */
export class JournaledKeyValue implements KeyValueStore {
  readonly #database: Database;
  readonly #directory: string;
  readonly #observer: StoreObserver;
  #position: OpenPosition;
  #journal: JournalWriter;
  /** Changes that are being written to the database. `#waiting` is based on these changes. */
  #transferred: Batch | undefined;
  /** Changes that are only in the journal so far. */
  #waiting: Batch;
  #waitingBytes = 0;
  readonly #unapplied = new UnappliedWrites();
  /** The newest record that reads include. */
  #visible: number;
  /** Settles once the newest write has its position in the journal. Positions follow the order of the calls. */
  #placed: Promise<void> = Promise.resolve();
  #applying: Promise<void> | undefined;
  #timer: NodeJS.Timeout | undefined;
  /** The time until which a write restarts `#timer`. */
  #putOffUntilMs = 0;
  #trouble: GrapevineError | undefined;
  /** Whether all failures since the last recovery were for lack of space. */
  #wasOnlyFull = true;
  #recovering: Promise<void> | undefined;
  #retry: NodeJS.Timeout | undefined;
  #isClosing = false;

  private constructor(database: Database, directory: string, position: OpenPosition, observer: StoreObserver) {
    this.#database = database;
    this.#directory = directory;
    this.#observer = observer;
    this.#position = position;
    this.#journal = new JournalWriter(directory, position.applied, position.salt);
    this.#visible = position.applied;
    this.#waiting = new Batch(database);
  }

  /**
   * Opens the store and applies the records of the journal in `directory` to the database. Creates the journal for an
   * empty database. Throws `DATA_DAMAGED` if the database and the journal do not match. If an existing database cannot
   * be written, the store starts as after a failed write: reads include the journal, and writes are rejected until it
   * has recovered.
   */
  static async open(
    database: Database,
    directory: string,
    observer: StoreObserver = silentObserver,
  ): Promise<JournaledKeyValue> {
    const found = readPosition(database);
    if (found === undefined) requireNewDirectory(directory);
    const before = found ?? newPosition();
    const { state, applied } = replayJournal(database, directory, before);
    const outdated = isWrittenByOldRelease(database) ? [outdatedViews] : [];
    removeUnfinishedJournal(directory);
    if (before.salt === undefined && !hasJournal(directory, before.id)) await createJournal(directory, before.id);
    const position = withNewSalt({ ...before, applied });
    try {
      await database.write([...state.changes(), ...positionChanges(position), ...outdated]);
    } catch (error) {
      // New and outdated databases cannot be read before more has been written.
      if (found === undefined || outdated.length > 0) throw error;
      const store = new JournaledKeyValue(database, directory, position, observer);
      store.#position = { ...position, applied: before.applied };
      store.#waiting = state;
      store.#fail(error);
      return store;
    }
    return new JournaledKeyValue(database, directory, position, observer);
  }

  /** The reason why writes are rejected at the moment, if any. */
  get trouble(): GrapevineError | undefined {
    return this.#trouble;
  }

  get space(): WrittenSpace {
    return this.#unapplied;
  }

  get(table: Table, key: Uint8Array): Uint8Array | undefined {
    return this.#waiting.get(table, key);
  }

  range(table: Table, range: KeyRange): Iterable<KeyValue> {
    return this.#waiting.range(table, range);
  }

  async write(changes: Iterable<Change>): Promise<void> {
    const all = [...changes];
    const length = changesLength(all);
    this.#observer.begun();
    try {
      const { visible } = await this.#afterOthers(() => this.#place(all, length));
      await visible;
    } catch (error) {
      this.#observer.ended(undefined);
      throw this.#fail(error);
    }
    this.#observer.ended(length);
  }

  /**
   * Overwrites what deleted and replaced values left in the journal and the database, such as erased texts. `locations`
   * are the tables and keys of these values. Reads and writes continue meanwhile. After a crash, call it again. Rejects
   * with the reason of `stop`.
   */
  async wipe(locations: readonly TableKey[], stop: AbortSignal): Promise<void> {
    for (const name of journalNames) {
      // Transfer most changes here, so that writes wait only for the rest of them below.
      await this.#apply();
      const { wiped } = await this.#afterOthers(() => this.#beginToWipe(name));
      await wiped;
      stop.throwIfAborted();
    }
    await this.#database.wipe(locations, (write) => this.#betweenTransfers(write), stop);
  }

  /** Frees the space that values of a short range left in the database when shorter values replaced them. */
  async pack(table: Table, range: KeyRange): Promise<void> {
    // Packing needs the shorter values in the database. `#betweenTransfers` transfers them, but only if no earlier
    // transfer is under way.
    await this.#applying;
    await this.#database.pack(table, range, (write) => this.#betweenTransfers(write));
  }

  /**
   * Checks without a write whether the journal's files still exist. Their loss is a failure, whose recovery replaces
   * the files.
   */
  checkFiles(): void {
    try {
      this.#journal.requireFiles();
    } catch (error) {
      this.#fail(error);
    }
  }

  /** Waits until everything is in the database, unless the database has failed, and closes. */
  async close(): Promise<void> {
    this.#isClosing = true;
    clearTimeout(this.#retry);
    await this.#recovering;
    await this.#placed;
    await this.#journal.settled();
    try {
      await this.#applyAll();
      await this.#database.write(positionChanges(this.#closingPosition()));
    } catch {
      // The next start applies what is left in the journal.
    } finally {
      clearTimeout(this.#timer);
      this.#journal.close();
      await this.#database.close();
    }
  }

  /**
   * The position to store at a clean stop. It has no salt, unless the disk is nearly full. The reason is the parity,
   * which notices the writes of an earlier release only by a changed position. On a full disk, such a release writes
   * past the journal, so the salt is the only part of the position that it changes.
   */
  #closingPosition(): JournalPosition {
    const keepsSalt = this.#database.spareBytes < fileBytes && hasJournal(this.#directory, this.#position.id);
    return keepsSalt ? withNewSalt(this.#position) : { ...this.#position, salt: undefined };
  }

  /** Runs `step` after all earlier steps, so that no other step changes the journal meanwhile. */
  #afterOthers<Result>(step: () => Promise<Result>): Promise<Result> {
    const result = this.#placed.then(step);
    this.#placed = result.then(ignore, ignore);
    return result;
  }

  /** Assigns a write its position in the journal. `visible` settles once it is on disk and readable. */
  async #place(changes: readonly Change[], length: number): Promise<{ readonly visible: Promise<void> }> {
    if (this.#trouble !== undefined) throw this.#trouble;
    const mayRunOutOfSpace = this.#unapplied.mostBytes + mostSpace(changes) > this.#database.spareBytes;
    if (length > maxPayloadBytes || mayRunOutOfSpace) {
      await this.#writeThrough(changes);
      return { visible: Promise.resolve() };
    }
    await this.#journal.room(length);
    while (this.#journal.blockedBy(length) > this.#position.applied) await this.#apply();
    const durable = this.#journal.append(length, (payload) => encodeChanges(changes, payload));
    const sequence = this.#journal.newest;
    this.#unapplied.add(sequence, changes);
    return {
      visible: durable.then(() => {
        // If another write failed meanwhile, this write is not part of the state to recover.
        if (this.#trouble !== undefined) throw this.#trouble;
        for (const change of changes) this.#waiting.add(change);
        this.#visible = sequence;
        this.#waitingBytes += length;
        this.#applySoon();
      }),
    };
  }

  /** Begins to wipe a file of the journal. `wiped` settles at the end. */
  async #beginToWipe(name: string): Promise<{ readonly wiped: Promise<void> }> {
    await this.#journal.room(fileBytes);
    await this.#journal.settled();
    await this.#applyAll();
    if (this.#trouble !== undefined) throw this.#trouble;
    return { wiped: this.#journal.wipe(name) };
  }

  /**
   * Runs a transaction that does not come from the journal. Waiting changes are transferred first, because writes wait
   * when the journal is full.
   */
  async #betweenTransfers(write: () => Promise<void>): Promise<void> {
    if (this.#waitingBytes > 0) await this.#apply();
    while (this.#applying !== undefined) await this.#applying;
    if (this.#trouble !== undefined) throw this.#trouble;
    const written = write().catch((error: unknown) => {
      throw this.#fail(error);
    });
    this.#applying = written.finally(() => {
      this.#applying = undefined;
      if (this.#waitingBytes > 0) this.#applySoon();
    });
    await this.#applying;
  }

  /** Writes changes directly to the database, once the database has all earlier changes. */
  async #writeThrough(changes: readonly Change[]): Promise<void> {
    await this.#journal.settled();
    await this.#applyAll();
    const started = performance.now();
    // This waits for any packing, which writes back values that it has read and would undo these changes.
    await this.#betweenTransfers(() => this.#database.write(changes));
    this.#unapplied.add(this.#visible, changes);
    this.#unapplied.applied(this.#visible);
    this.#observer.transferred(performance.now() - started);
  }

  #applySoon(): void {
    // A transfer cannot start while another transfer is running or just ending. The timer or a later write starts it
    // then.
    if (this.#waitingBytes >= applyBytes && this.#applying === undefined) this.#applyInBackground();
    else if (this.#timer === undefined) {
      this.#timer = setTimeout(() => this.#applyDue(), applyDelayMs);
      this.#putOffUntilMs = performance.now() + putOffMs;
    } else if (performance.now() < this.#putOffUntilMs) this.#timer.refresh();
  }

  /** Changes that arrive during a transfer are not part of it. The end of the transfer starts the timer for them. */
  #applyDue(): void {
    this.#timer = undefined;
    this.#applyInBackground();
  }

  #applyInBackground(): void {
    this.#apply().catch(() => {
      // The error is stored, and the next write fails with it.
    });
  }

  async #applyAll(): Promise<void> {
    while (this.#position.applied < this.#visible) await this.#apply();
  }

  /** Writes all waiting changes to the database, or waits for the transfer under way. */
  #apply(): Promise<void> {
    this.#applying ??= this.#transfer().finally(() => {
      this.#applying = undefined;
    });
    return this.#applying;
  }

  async #transfer(): Promise<void> {
    if (this.#trouble !== undefined) throw this.#trouble;
    const started = performance.now();
    clearTimeout(this.#timer);
    this.#timer = undefined;
    const transferred = this.#waiting;
    const position = { ...this.#position, applied: this.#visible };
    this.#transferred = transferred;
    this.#waiting = new Batch(transferred);
    this.#waitingBytes = 0;
    try {
      this.#journal.requireFiles();
      await this.#database.write([...transferred.changes(), ...positionChanges(position)]);
    } catch (error) {
      throw this.#fail(error);
    }
    this.#waiting.rebase(this.#database);
    this.#transferred = undefined;
    this.#position = position;
    this.#unapplied.applied(position.applied);
    this.#observer.transferred(performance.now() - started);
    if (this.#waitingBytes > 0) this.#applySoon();
  }

  #fail(error: unknown): GrapevineError {
    if (this.#trouble !== undefined) return this.#trouble;
    this.#recoverLater();
    return this.#setTrouble(error);
  }

  #setTrouble(error: unknown): GrapevineError {
    const before = this.#trouble;
    this.#trouble = diskTrouble(error);
    this.#wasOnlyFull &&= this.#trouble.code === 'DISK_FULL';
    if (this.#trouble.code !== before?.code) this.#observer.failed(this.#trouble);
    return this.#trouble;
  }

  #recoverLater(): void {
    if (this.#isClosing) return;
    this.#retry = setTimeout(() => {
      this.#recovering = this.#recover()
        .then(
          () => this.#observer.recovered(),
          (error: unknown) => {
            this.#setTrouble(error);
            this.#recoverLater();
          },
        )
        .finally(() => {
          this.#recovering = undefined;
        });
    }, retryMs);
  }

  async #recover(): Promise<void> {
    // Nothing may be under way when the files are opened again. Writes that still succeed now have already been
    // rejected.
    await this.#placed;
    await this.#journal.settled();
    await this.#applying?.catch(ignore);
    removeUnfinishedJournal(this.#directory);
    await this.#database.reopen();
    this.#requireSameDatabase();
    const acknowledged = [...(this.#transferred?.changes() ?? []), ...this.#waiting.changes()];
    const withoutJournal = { ...this.#position, applied: this.#visible, salt: undefined };
    await this.#database.write([...acknowledged, ...positionChanges(withoutJournal)]);
    // A full disk has no space for new files, and has not harmed the old files. The new salt voids their records.
    const keepsFiles = this.#wasOnlyFull && hasJournal(this.#directory, withoutJournal.id);
    if (!keepsFiles) await createJournal(this.#directory, withoutJournal.id);
    const position = withNewSalt({ ...withoutJournal, applied: this.#journal.newest });
    await this.#database.write(positionChanges(position));
    const journal = new JournalWriter(this.#directory, position.applied, position.salt);
    this.#journal.close();
    this.#journal = journal;
    this.#position = position;
    this.#visible = position.applied;
    this.#transferred = undefined;
    this.#waiting = new Batch(this.#database);
    this.#waitingBytes = 0;
    this.#unapplied.applied(position.applied);
    this.#trouble = undefined;
    this.#wasOnlyFull = true;
  }

  /** Rejects a database file that was replaced meanwhile, because continuing with it would mix two stores. */
  #requireSameDatabase(): void {
    const found = readPosition(this.#database);
    const { id, applied } = this.#position;
    if (found !== undefined && equalBytes(found.id, id) && found.applied >= applied) return;
    throw corrupted(
      `Expected the database that was open, at record ${applied} or later, found another one or an older one.`,
    );
  }
}

/**
 * Reads the database together with its journal, without changing either. Shows the state that a clean stop would leave
 * in the database.
 */
export function readJournaled(database: KeyValueReader, directory: string): KeyValueReader {
  const position = readPosition(database);
  if (position === undefined) {
    requireNewDirectory(directory);
    return database;
  }
  const { state, applied } = replayJournal(database, directory, position);
  for (const change of positionChanges({ ...position, applied, salt: undefined })) state.add(change);
  if (isWrittenByOldRelease(database)) state.add(outdatedViews);
  return state;
}

/**
 * Lays the journal's records after `position` over the database, in memory. `applied` is the number of the last record
 * that `state` includes.
 */
function replayJournal(
  database: KeyValueReader,
  directory: string,
  position: JournalPosition,
): { readonly state: Batch; readonly applied: number } {
  const records = readJournal(directory, position);
  const state = new Batch(database);
  for (const { payload } of records) for (const change of decodeRecord(payload)) state.add(change);
  return { state, applied: position.applied + records.length };
}

function requireNewDirectory(directory: string): void {
  const used = usedJournal(directory);
  if (used === undefined) return;
  throw corrupted(
    `Expected the database that the journal ${used} belongs to, found none. Put it back, or remove the whole data directory: ` +
      'the node then starts a new log and fetches everything else from its peers.',
  );
}

function decodeRecord(payload: Uint8Array): Change[] {
  // Readers modify a `slice` of a value. That must be a copy, but `slice` of a Buffer shares its memory.
  const bytes = new Uint8Array(payload.buffer, payload.byteOffset, payload.length);
  return readStored('Journal', () => decodeChanges(bytes));
}

function ignore(): void {
  // The caller of the write handles the error.
}
