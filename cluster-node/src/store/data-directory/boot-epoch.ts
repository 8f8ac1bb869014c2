import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { DataDirectory } from './data-directory.ts';

const fileName = 'boot-epoch';
/** Datagrams have 48 bits for the epoch. */
const maxEpoch = 2 ** 48 - 1;

/**
 * Returns the boot epoch of this start for `Sealer`: the current time in milliseconds, or the last epoch plus one if
 * the clock is not ahead of the last epoch. The epoch is on disk before this returns, so a later start cannot get the
 * same epoch. Two starts with the same epoch would reuse nonces, and peers would refuse a start with an older epoch.
 *
 * Throws `DATA_DAMAGED` if the file contains no valid epoch, and `DATA_DIR_UNUSABLE` or `DISK_FULL` if it cannot be
 * read or written.
 */
export function claimBootEpoch(directory: DataDirectory, clock: Clock): number {
  const epoch = Math.max(clock.wallMs(), readLast(directory) + 1);
  writeEpoch(directory, epoch);
  return epoch;
}

/** Makes sure that the epoch of every later start is greater than `epoch`. */
export function raiseBootEpoch(directory: DataDirectory, epoch: number): void {
  if (epoch > readLast(directory)) writeEpoch(directory, epoch);
}

function readLast(directory: DataDirectory): number {
  const text = directory.read(fileName);
  if (text === undefined) return -1;
  const last = /^\d{1,15}\n$/.test(text) ? Number(text) : Number.NaN;
  if (last < maxEpoch) return last;
  const path = directory.pathOf(fileName);
  throw new GrapevineError('DATA_DAMAGED', `Expected ${path} to contain one line with milliseconds below 2^48.`);
}

/**
 * After a crash, either the old or the new epoch is there. An existing file is overwritten in place, which works on a
 * full disk: epochs never get shorter, and a disk writes one sector atomically.
 */
function writeEpoch(directory: DataDirectory, epoch: number): void {
  if (directory.read(fileName) === undefined) directory.create(fileName, `${epoch}\n`);
  else directory.overwrite(fileName, `${epoch}\n`);
}
