/** How much space writes need on a disk, and whether it has that. The store and the reserve both count this way. */
import { statfs } from 'node:fs/promises';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { changeLength } from '../journal/changes.ts';
import type { Change } from '../key-value.ts';

/** Bytes that a transaction writes in addition to its data: the pages from the root to each changed leaf. */
export const overheadBytes = 1024 * 1024;
/**
 * Space beyond the overhead that wiping and the journal leave alone, in bytes. Each makes the file grow a little after
 * it has asked for room, and the other must still be able to finish.
 */
export const marginBytes = overheadBytes / 2;
/** A page of the database on most systems. */
const pageBytes = 4096;

export interface DiskSpace {
  readonly freeBytes: number;
  readonly totalBytes: number;
}

/**
 * Returns the space in the file system of `folder`; undefined if it does not report it, like some network file systems.
 */
export async function diskSpace(folder: string): Promise<DiskSpace | undefined> {
  const found = await statfs(folder).catch(() => undefined);
  if (found === undefined || found.blocks === 0) return undefined;
  // `bsize` is only the preferred size of a transfer, which can be far larger. Older Node versions lack `frsize`.
  const blockBytes = found.frsize || found.bsize;
  // `bfree` includes the blocks that are reserved for root. The root of a container may be unable to use them.
  return { freeBytes: found.bavail * blockBytes, totalBytes: found.blocks * blockBytes };
}

/** The space for a value of `length` bytes. Short ones share pages that may be half empty; long ones have their own. */
export function spaceFor(length: number): number {
  return length + Math.min(length, pageBytes);
}

/**
 * The space that a transaction needs beyond `overheadBytes`. It is negative for one that only deletes the fillers of a
 * wipe or notes the journal's position. These change few pages, and have to pass where the last other one has stopped.
 */
export function transactionSpace(changes: readonly Change[]): number {
  const isBookkeeping = changes.every(({ table, value }) => table === 'meta' && (value?.length ?? 0) < pageBytes / 2);
  return usualSpace(changes) - (isBookkeeping ? marginBytes : 0);
}

/** The space that changes usually take. */
export function usualSpace(changes: readonly Change[]): number {
  return changes.reduce((sum, change) => sum + spaceFor(changeLength(change)), 0);
}

/** The space that changes take if each of them is in another page, which the database has to copy. */
export function mostSpace(changes: readonly Change[]): number {
  return changes.reduce((sum, change) => sum + changeLength(change) + pageBytes, 0);
}

/**
 * Throws `DISK_FULL` unless there is room for a transaction whose changes take `bytes`: in the file system of `folder`,
 * and in the free pages of the database, which `reusableBytes` returns. Resolves with the free space that is left for
 * the changes of the next transaction if this one reuses no page; infinite if the space is unknown.
 */
export async function requireRoom(folder: string, bytes: number, reusableBytes = (): number => 0): Promise<number> {
  const free = (await diskSpace(folder))?.freeBytes ?? Number.POSITIVE_INFINITY;
  const needed = overheadBytes + bytes;
  const usable = free >= needed ? free : free + reusableBytes();
  if (usable >= needed) return free - needed;
  const [has, needs] = [usable, needed].map((size) => `${(size / 1024 ** 2).toFixed(1)} MiB`);
  throw new GrapevineError(
    'DISK_FULL',
    `The store accepts no writes until there is free space: its disk has ${has}, needs ${needs}.`,
    { retryAfterSeconds: 1 },
  );
}
