import { existsSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import { unusable } from '../store/disk/disk-trouble.ts';
import { readIfPresent, syncFolder } from '../store/disk/durable-file.ts';

const fileName = 'boot-epoch';
/** Datagrams have 48 bits for the epoch. */
const maxEpoch = 2 ** 48 - 1;

/**
 * Returns the boot epoch of this start for `Sealer`: the current time in milliseconds, or the last epoch plus one if
 * the clock is not ahead of it. The epoch is on disk before this returns, so a later start cannot get the same one. Two
 * starts with the same epoch would reuse nonces, and peers would refuse a start with an older one.
 *
 * Throws `DATA_DAMAGED` if the file contains no valid epoch, and `DATA_DIR_UNUSABLE` or `DISK_FULL` if it cannot be
 * read or written.
 */
export function claimBootEpoch(dataDir: string, clock: Clock): number {
  const path = join(dataDir, fileName);
  const epoch = Math.max(clock.wallMs(), readLast(path) + 1);
  try {
    writeEpoch(dataDir, epoch);
  } catch (error) {
    throw unusable(`write ${path}`, error);
  }
  return epoch;
}

/** Makes sure that the epoch of every later start is greater than `epoch`. */
export function raiseBootEpoch(dataDir: string, epoch: number): void {
  if (epoch > readLast(join(dataDir, fileName))) writeEpoch(dataDir, epoch);
}

function readLast(path: string): number {
  const text = readIfPresent(path);
  if (text === undefined) return -1;
  const last = /^\d{1,15}\n$/.test(text) ? Number(text) : Number.NaN;
  if (last < maxEpoch) return last;
  throw new GrapevineError('DATA_DAMAGED', `Expected ${path} to contain one line with milliseconds below 2^48.`);
}

/**
 * After a crash, either the old or the new epoch is there. An existing file is overwritten in place, which works on a
 * full disk: epochs never get shorter, and a disk writes one sector atomically.
 */
function writeEpoch(dataDir: string, epoch: number): void {
  const path = join(dataDir, fileName);
  const text = `${epoch}\n`;
  if (existsSync(path)) {
    writeFileSync(path, text, { flag: 'r+', flush: true });
    return;
  }
  writeFileSync(`${path}.new`, text, { mode: 0o600, flush: true });
  renameSync(`${path}.new`, path);
  syncFolder(dataDir);
}
