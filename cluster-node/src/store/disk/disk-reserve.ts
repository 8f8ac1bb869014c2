import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Logger } from 'pino';
import type { WrittenSpace } from '../journal/unapplied-writes.ts';
import { reserveShares, type WriteKind } from './reserve-shares.ts';
import { type DiskSpace, overheadBytes, spaceFor } from './write-space.ts';

const mebibyte = 1024 * 1024;
/**
 * The lower limit for the default size of the *reserve*: the last free space of the disk, which is kept for essential
 * writes. Only writes of the kind `upkeep` may use its last eighth, which must hold one transaction of retention.
 */
const leastReserveBytes = 16 * mebibyte;
/** The upper limit for the default size of the reserve: enough for millions of records, and little of a large disk. */
const mostReserveBytes = 1024 * mebibyte;
/**
 * The share of the reserve that the last admitted write of new messages may use. Without this allowance, a write that
 * is larger than the remaining space would be refused while the node still reports free space, and no alert would fire.
 */
const lastWriteShare = 1 / 8;

export interface MeasuredSpace extends DiskSpace {
  /** Free pages inside the database's file, which never shrinks. */
  readonly reusableBytes: number;
  /** The other pages of that file. */
  readonly usedBytes: number;
}

export interface ReservePorts {
  /** Resolves with undefined if the space is unknown. Never rejects. */
  readonly measure: () => Promise<MeasuredSpace | undefined>;
  readonly written: WrittenSpace;
  readonly logger: Logger;
}

interface Measurement extends MeasuredSpace {
  readonly reserveBytes: number;
  /** Free pages that were too scattered for a write; see `recovered`. */
  readonly scatteredBytes: number;
  /** `WrittenSpace.appliedBytes` at the time of the measurement. Later writes are not included in the measurement. */
  readonly appliedBytes: number;
}

/**
 * Reserves the last free space of a disk for the writes that a node needs to stay safe and to free space; see
 * `reserveShares`. A write is charged as soon as it is admitted, so a burst cannot outrun the measurements.
 */
export class DiskReserve {
  /** Bytes that new messages may still take, at the last measurement; undefined if that is unknown. */
  roomBytes: number | undefined;
  readonly #ports: ReservePorts;
  readonly #configuredBytes: number | undefined;
  #measured: Measurement | undefined;
  /** The space for writes that were admitted and have not ended. */
  #admittedBytes = 0;
  #scatteredBytes = 0;
  #isMeasuring = false;

  constructor(ports: ReservePorts, configuredBytes: number | undefined) {
    this.#ports = ports;
    this.#configuredBytes = configuredBytes;
  }

  /** Does nothing during another measurement, so that measurements do not pile up while the disk hangs. */
  async measure(): Promise<void> {
    if (this.#isMeasuring) return;
    this.#isMeasuring = true;
    const { appliedBytes } = this.#ports.written;
    const space = await this.#ports.measure();
    this.#isMeasuring = false;
    // Scattered free pages that have been used since the last measurement no longer count as scattered.
    if (space !== undefined) this.#scatteredBytes = Math.min(this.#scatteredBytes, space.reusableBytes);
    const wasFull = this.roomBytes === 0;
    const measured = space && {
      ...space,
      appliedBytes,
      scatteredBytes: this.#scatteredBytes,
      reserveBytes: this.#configuredBytes ?? reserveOf(space.totalBytes),
    };
    this.#measured = measured;
    this.roomBytes = measured && (spaceIn(measured, 'new') > 0 ? Math.floor(spaceAbove(measured, 0)) : 0);
    if (wasFull === (this.roomBytes === 0)) return;
    if (wasFull) this.#ports.logger.info('the disk has room for new messages again');
    else this.#ports.logger.error(space, 'the disk is full up to its reserve: new messages are refused');
  }

  /**
   * Call it when the store has recovered from a failed write. If the file could not grow, its free pages were of no use
   * for that write. These pages then no longer count as free space. Otherwise the node would repeat the write forever
   * instead of freeing space.
   */
  recovered(): void {
    const measured = this.#measured;
    if (measured === undefined || measured.freeBytes >= overheadBytes) return;
    this.#scatteredBytes = measured.reusableBytes;
    this.#measured = { ...measured, scatteredBytes: this.#scatteredBytes };
  }

  /** Throws `DISK_FULL` if only the reserve is left. */
  requireSpace(): void {
    if (this.#spaceLeftFor('new') <= 0) throw diskFull('new');
  }

  /** Bytes that a file beside the database may take; infinite if that is unknown. */
  get fileSpaceBytes(): number {
    const measured = this.#measured;
    if (measured === undefined) return Number.POSITIVE_INFINITY;
    // Files cannot use the free pages of the database, and the database needs some space outside them.
    return Math.min(this.#spaceLeftFor('new'), measured.freeBytes - measured.reserveBytes * (1 - reserveShares.copy));
  }

  /**
   * Reserves space for entries of these lengths in bytes, or throws `DISK_FULL`. Returns a function that releases the
   * space.
   */
  admit(kind: WriteKind, lengths: readonly number[]): () => void {
    const bytes = lengths.reduce((sum, length) => sum + spaceFor(length), 0);
    const lastBytes = kind === 'new' ? lastWriteShare * (this.#measured?.reserveBytes ?? 0) : 0;
    const available = this.#spaceLeftFor(kind);
    if (available <= 0 || available + lastBytes < bytes) throw diskFull(kind);
    this.#admittedBytes += bytes;
    return () => {
      this.#admittedBytes -= bytes;
    };
  }

  /**
   * Whether the node has to stop copying the segments of other nodes, of which `unwrittenBytes` are on their way to the
   * store. False if the disk has no space for any transaction at all: the store then refuses all writes, and reports
   * that as its failure.
   */
  stopsReplication(unwrittenBytes: number): boolean {
    const measured = this.#measured;
    return (
      this.#spaceLeftFor('copy') <= unwrittenBytes && measured !== undefined && spaceAbove(measured, 1) >= overheadBytes
    );
  }

  #spaceLeftFor(kind: WriteKind): number {
    const measured = this.#measured;
    if (measured === undefined || kind === 'upkeep') return Number.POSITIVE_INFINITY;
    const pendingBytes = this.#ports.written.writtenBytes - measured.appliedBytes + this.#admittedBytes;
    return spaceIn(measured, kind) - pendingBytes;
  }
}

function reserveOf(totalBytes: number): number {
  return Math.min(Math.max(totalBytes / 20, leastReserveBytes), mostReserveBytes, totalBytes / 3);
}

/** The space for writes that may use this share of the reserve. */
function spaceAbove({ freeBytes, reusableBytes, reserveBytes }: Measurement, share: number): number {
  return freeBytes + reusableBytes - reserveBytes * (1 - share);
}

function spaceIn(space: Measurement, kind: WriteKind): number {
  const available = spaceAbove(space, reserveShares[kind]);
  if (kind !== 'new' && kind !== 'copy') return available;
  // Large values need consecutive free pages. Unless the fraction `part` of the database's file is free, there may be
  // no such pages, and the file grows. The same fraction of the reserve then has to be free outside the file. For
  // segments of other nodes the fraction is smaller, because these segments bring the erasures.
  const part = kind === 'new' ? 1 / 4 : 1 / 8;
  const { freeBytes, reusableBytes, usedBytes, reserveBytes, scatteredBytes } = space;
  const inside = reusableBytes - Math.max(part * (reusableBytes + usedBytes), scatteredBytes + part * reserveBytes);
  return Math.min(available, Math.max(inside, freeBytes - part * reserveBytes));
}

function diskFull(kind: WriteKind): GrapevineError {
  const found =
    kind === 'new'
      ? 'is full up to its reserve (node.reserveBytes). It stores no new messages, results or other data'
      : 'is full, including the part of its reserve (node.reserveBytes) for such requests. It refuses them';
  const message = `The disk of this node ${found} until messages expire or there is more space.`;
  return new GrapevineError('DISK_FULL', message, { retryAfterSeconds: 1 });
}
