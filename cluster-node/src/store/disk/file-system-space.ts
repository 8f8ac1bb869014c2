import { statfs } from 'node:fs/promises';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { DiskSpace } from './write-space.ts';

/**
 * Returns the space in the file system of `directory`. Undefined if the file system does not report its space, like
 * some network file systems.
 */
export async function diskSpace(directory: string): Promise<DiskSpace | undefined> {
  const found = await statfs(directory).catch(() => undefined);
  if (found === undefined || found.blocks === 0) return undefined;
  // `bsize` is only the preferred size of a transfer, which can be far larger. Older Node versions do not have
  // `frsize`.
  const blockBytes = found.frsize || found.bsize;
  // `bfree` includes the blocks that are reserved for root. The root of a container may be unable to use them.
  return { freeBytes: found.bavail * blockBytes, totalBytes: found.blocks * blockBytes };
}

/**
 * Throws `DISK_FULL` unless there is space for a transaction that takes `needed` bytes: in the file system of
 * `directory`, and in the free pages of the database, which `reusableBytes` returns. Resolves with the free space that
 * is left for the changes of the next transaction if this transaction reuses no page; infinite if the space is unknown.
 */
export async function requireSpace(
  directory: string,
  needed: number,
  reusableBytes = (): number => 0,
): Promise<number> {
  const free = (await diskSpace(directory))?.freeBytes ?? Number.POSITIVE_INFINITY;
  const usable = free >= needed ? free : free + reusableBytes();
  if (usable >= needed) return free - needed;
  const [has, needs] = [usable, needed].map((size) => `${(size / 1024 ** 2).toFixed(1)} MiB`);
  throw new GrapevineError(
    'DISK_FULL',
    `The store accepts no writes until there is free space: its disk has ${has}, needs ${needs}.`,
    { retryAfterSeconds: 1 },
  );
}
