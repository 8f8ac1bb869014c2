import { closeSync, constants, fstatSync, fsync, openSync, statSync, write } from 'node:fs';
import { platform } from 'node:os';
import { basename, join } from 'node:path';
import { blockBytes, fileBytes, journalNames, paddedLength, recordHeaderBytes, sealRecord } from './journal-format.ts';

interface JournalFile {
  readonly path: string;
  readonly descriptor: number;
  /** Identifies the opened file, even if another file has its path now. */
  readonly identity: string;
  /** Sequence number of the newest record in this file. */
  newest: number;
  /** Where the part of the file begins that contains no record, whether current or old. */
  wipedFrom: number;
}

/**
 * Records being written at the same time, so that their syncs overlap. With more records, fewer changes would share a
 * sync.
 */
export const maxRecordsUnderWay = 2;

/** Bytes that one write wipes. Records wait for the disk meanwhile. */
const wipeBytes = 256 * 1024;
/** The byte with which files are wiped. It yields no valid sequence number; zeros would look like an unused journal. */
const wipedByte = 0xff;

/** Appends records to a journal. All earlier records must be in the database. */
export class JournalWriter {
  readonly #salt: Uint8Array;
  #active: JournalFile;
  #other: JournalFile;
  #at = blockBytes;
  #newest: number;
  #confirmed: number;
  /** Settles with the newest record. After a failed record, all later records fail too. */
  #durable: Promise<void> = Promise.resolve();
  /** One promise per record being written, oldest first. */
  readonly #underWay: Promise<void>[] = [];
  readonly #memory = Array.from({ length: maxRecordsUnderWay }, () => pageAlignedBuffer(fileBytes));
  /** Settles once the file that is not in use has been wiped. */
  #wiped: Promise<void> = Promise.resolve();

  /** `newest` is the last sequence number in use, and `salt` is the salt of the journal's current records. */
  constructor(directory: string, newest: number, salt: Uint8Array) {
    const [first, second] = journalNames;
    this.#active = openFile(join(directory, first), newest);
    this.#other = openFile(join(directory, second), newest);
    this.#newest = newest;
    this.#confirmed = newest;
    this.#salt = salt;
  }

  /** Sequence number of the newest record, whether on disk or still being written. */
  get newest(): number {
    return this.#newest;
  }

  /** The newest record that is on disk with all records before it. */
  get confirmed(): number {
    return this.#confirmed;
  }

  /**
   * Resolves once fewer than `maxRecordsUnderWay` records are being written and the file for `payloadBytes` is not
   * being wiped.
   */
  async room(payloadBytes: number): Promise<void> {
    while (this.#memory.length === 0) await this.#underWay[0]?.catch(ignore);
    if (!this.#fits(payloadBytes)) await this.#wiped.catch(ignore);
  }

  /** Resolves once nothing is being written any more. Never rejects. */
  async settled(): Promise<void> {
    await this.#durable.catch(ignore);
    await this.#wiped.catch(ignore);
  }

  /** The record that must be in the database before a record of `payloadBytes` can be appended; 0 if there is none. */
  blockedBy(payloadBytes: number): number {
    return this.#fits(payloadBytes) ? 0 : this.#other.newest;
  }

  /**
   * Appends a record. Resolves once it and all records before it are on disk, and rejects if writing any of them
   * failed. `fill` must write the payload of `payloadBytes` bytes synchronously. Up to `maxRecordsUnderWay` calls may
   * overlap. The record that `blockedBy` returns must already be in the database.
   */
  append(payloadBytes: number, fill: (payload: Buffer) => void): Promise<void> {
    const memory = this.#memory.pop();
    if (memory === undefined) throw new RangeError(`Expected fewer than ${maxRecordsUnderWay} records under way.`);
    if (!this.#fits(payloadBytes)) this.#changeFile();
    const sequence = ++this.#newest;
    const record = memory.subarray(0, paddedLength(payloadBytes));
    fill(record.subarray(recordHeaderBytes, recordHeaderBytes + payloadBytes));
    sealRecord(record, this.#salt, { sequence, confirmed: this.#confirmed, payloadBytes });
    const written = writeAt(this.#active.descriptor, record, this.#at);
    this.#at += record.length;
    this.#active.wipedFrom = Math.max(this.#active.wipedFrom, this.#at);
    this.#active.newest = sequence;
    this.#durable = this.#confirm(sequence, memory, written, this.#durable);
    this.#underWay.push(this.#durable);
    return this.#durable;
  }

  /**
   * Overwrites all records in the file `name`. Later records go to the other file meanwhile. `room` must have resolved
   * for `fileBytes`, and all records must be in the database.
   */
  wipe(name: string): Promise<void> {
    if (basename(this.#active.path) === name) this.#changeFile();
    this.#wiped = wipeFile(this.#other);
    return this.#wiped;
  }

  /**
   * Throws if a file of the journal was moved or replaced, because the next start would not find what is written to it.
   * Synchronous, because the system has the names of open files in memory, and a trip to the thread pool costs several
   * times as much as the check.
   */
  requireFiles(): void {
    for (const { path, identity } of [this.#active, this.#other]) {
      if (identityOf(statSync(path)) !== identity)
        throw new Error(`${basename(path)} was replaced while it was in use.`);
    }
  }

  close(): void {
    closeSync(this.#active.descriptor);
    closeSync(this.#other.descriptor);
  }

  /** Waits for both promises even if one rejects, because the memory must not change before its write has ended. */
  async #confirm(sequence: number, memory: Buffer, written: Promise<void>, before: Promise<void>): Promise<void> {
    try {
      await written.catch(ignore);
      await before;
      await written;
      this.#confirmed = sequence;
    } finally {
      this.#memory.push(memory);
      void this.#underWay.shift();
    }
  }

  #changeFile(): void {
    [this.#active, this.#other] = [this.#other, this.#active];
    this.#at = blockBytes;
  }

  #fits(payloadBytes: number): boolean {
    return this.#at + recordHeaderBytes + payloadBytes <= fileBytes;
  }
}

function ignore(): void {
  // The caller that appended the record handles the error.
}

function openFile(path: string, newest: number): JournalFile {
  const descriptor = openForSync(path);
  return { path, descriptor, identity: identityOf(fstatSync(descriptor)), newest, wipedFrom: fileBytes };
}

async function wipeFile(file: JournalFile): Promise<void> {
  const wiped = pageAlignedBuffer(wipeBytes).fill(wipedByte);
  for (let at = blockBytes; at < file.wipedFrom; at += wipeBytes) {
    await writeAt(file.descriptor, wiped.subarray(0, Math.min(wipeBytes, file.wipedFrom - at)), at);
  }
  file.wipedFrom = blockBytes;
}

/**
 * Opens a file with O_DSYNC, so that writing and syncing take one call and one trip to the thread pool. Also uses
 * O_DIRECT, which saves searching the page cache for changed pages. Falls back to the page cache if the file system
 * does not support O_DIRECT (EINVAL).
 */
function openForSync(path: string): number {
  const flags = constants.O_RDWR | constants.O_DSYNC;
  try {
    return openSync(path, flags | (constants.O_DIRECT ?? 0));
  } catch (error) {
    if (error instanceof Error && 'code' in error && error.code === 'EINVAL') return openSync(path, flags);
    throw error;
  }
}

function identityOf({ dev, ino }: { readonly dev: number; readonly ino: number }): string {
  return `${dev}/${ino}`;
}

/** macOS leaves what O_DSYNC wrote in the drive's own cache. Node's `fsync` empties that too (F_FULLFSYNC). */
const needsFlush = platform() === 'darwin';

function writeAt(descriptor: number, bytes: Buffer, position: number): Promise<void> {
  return new Promise((resolve, reject) => {
    write(descriptor, bytes, 0, bytes.length, position, (error, written) => {
      if (error !== null) reject(error);
      else if (written < bytes.length) reject(partlyWritten(written, bytes.length));
      else if (needsFlush) fsync(descriptor, (failure) => (failure === null ? resolve() : reject(failure)));
      else resolve();
    });
  });
}

/** A write is only cut short if there is no space for the rest. */
function partlyWritten(written: number, length: number): Error {
  return Object.assign(new Error(`no space left for more than ${written} of ${length} bytes`), { code: 'ENOSPC' });
}

/**
 * Returns memory that starts at a page boundary, as O_DIRECT requires. Buffers start anywhere, but WebAssembly memory
 * is mapped in pages. Pages that are never used take no space.
 */
function pageAlignedBuffer(bytes: number): Buffer {
  const wasmPageBytes = 65_536;
  const { buffer } = new WebAssembly.Memory({ initial: Math.ceil(bytes / wasmPageBytes) });
  return Buffer.from(buffer, 0, bytes);
}
