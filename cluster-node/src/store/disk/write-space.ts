/** Estimates how much space writes need on a disk. The store and `DiskReserve` both use these estimates. */
import { changeLength } from '../journal/changes.ts';
import type { Change } from '../key-value.ts';

/** Bytes that a transaction writes in addition to its data: the pages from the root to each changed leaf. */
export const overheadBytes = 1024 * 1024;
/**
 * Space beyond the overhead that wiping and the journal leave free, in bytes. Each of the two makes the file grow a
 * little after it has asked for space, and the other must still be able to finish.
 */
export const marginBytes = overheadBytes / 2;
/** A page of the database on most systems. */
const pageBytes = 4096;

export interface DiskSpace {
  readonly freeBytes: number;
  readonly totalBytes: number;
}

/**
 * The space for a value of `length` bytes. Short values share pages that may be half empty; long values have their own
 * pages.
 */
export function spaceFor(length: number): number {
  return length + Math.min(length, pageBytes);
}

/**
 * The space that a transaction needs. Bookkeeping, such as deleting the fillers of a wipe or recording the journal's
 * position, changes few pages. Such a transaction gets a smaller overhead, so that it still fits after other writes
 * have filled the disk. A build of the parity can wait, so it leaves the margin to other writes.
 */
export function transactionSpace(changes: readonly Change[]): number {
  const isBuild = changes.length > 0 && changes.every(({ table }) => table === 'parity');
  if (isBuild) return usualSpace(changes) + overheadBytes + marginBytes;
  const isBookkeeping = changes.every(
    ({ table, value }) => table === 'parity' || (table === 'meta' && (value?.length ?? 0) < pageBytes / 2),
  );
  return usualSpace(changes) + (isBookkeeping ? overheadBytes - marginBytes : overheadBytes);
}

export function usualSpace(changes: readonly Change[]): number {
  return changes.reduce((sum, change) => sum + spaceFor(changeLength(change)), 0);
}

/** The space that changes take if each of them is in another page, which the database has to copy. */
export function mostSpace(changes: readonly Change[]): number {
  return changes.reduce((sum, change) => sum + changeLength(change) + pageBytes, 0);
}
