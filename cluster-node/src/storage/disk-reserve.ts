import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Logger } from 'pino';
import type { DiskSpace } from './store/disk-room.ts';

const mebibyte = 1024 * 1024;
/** The journal holds 8 MiB that have not reached the database yet, and a transaction needs space for its pages too. */
const leastReserveBytes = 16 * mebibyte;
/** Enough for millions of records, and little of a large disk. */
const mostReserveBytes = 1024 * mebibyte;

export interface MeasuredSpace extends DiskSpace {
  /** Free pages inside the database's file, which never shrinks. */
  readonly reusableBytes: number;
}

export interface ReservePorts {
  /** Resolves with undefined if the space is unknown. Never rejects. */
  readonly measure: () => Promise<MeasuredSpace | undefined>;
  readonly logger: Logger;
}

/**
 * Keeps the end of a disk from new messages, so that revocations, erasures, settlements and retention can still be
 * written.
 */
export class DiskReserve {
  /** Bytes that new messages may still take, at the last measurement; undefined if that is unknown. */
  roomBytes: number | undefined;
  readonly #ports: ReservePorts;
  readonly #configuredBytes: number | undefined;
  #isMeasuring = false;

  constructor(ports: ReservePorts, configuredBytes: number | undefined) {
    this.#ports = ports;
    this.#configuredBytes = configuredBytes;
  }

  /** Does nothing during another measurement, so that those of a disk that hangs do not pile up. */
  async measure(): Promise<void> {
    if (this.#isMeasuring) return;
    this.#isMeasuring = true;
    const space = await this.#ports.measure();
    this.#isMeasuring = false;
    const wasFull = this.roomBytes === 0;
    this.roomBytes = space && roomIn(space, this.#configuredBytes ?? reserveOf(space.totalBytes));
    if (wasFull === (this.roomBytes === 0)) return;
    if (wasFull) this.#ports.logger.info('the disk has room for new messages again');
    else this.#ports.logger.error(space, 'the disk is full up to its reserve: new messages are refused');
  }

  /** Throws `DISK_FULL` if only the reserve is left. */
  requireRoom(): void {
    if (this.roomBytes !== 0) return;
    const message =
      'The disk of this node is full up to its reserve (node.reserveBytes). It accepts no new messages until some expire or there is more space.';
    throw new GrapevineError('DISK_FULL', message, { retryAfterSeconds: 1 });
  }
}

function reserveOf(totalBytes: number): number {
  return Math.min(Math.max(totalBytes / 20, leastReserveBytes), mostReserveBytes, totalBytes / 3);
}

function roomIn({ freeBytes, reusableBytes }: MeasuredSpace, reserveBytes: number): number {
  // Free pages may be too scattered for large values, and then the file grows. So a part of the reserve has to be
  // outside it.
  if (freeBytes < reserveBytes / 4) return 0;
  return Math.max(0, Math.floor(freeBytes + reusableBytes - reserveBytes));
}
