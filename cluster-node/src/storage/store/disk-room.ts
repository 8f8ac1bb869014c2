import { statfs } from 'node:fs/promises';
import { userInfo } from 'node:os';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';

/** Bytes that a transaction writes in addition to its data: the pages from the root to each changed leaf. */
const overheadBytes = 1024 * 1024;
/** Allows for leaves that are partly empty, and for split ones, which are written twice. */
const growth = 2;

/** Determined once, because it reads the system's list of users. */
const isRoot = userInfo().uid === 0;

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
  // Some file systems reserve a part for root.
  const freeBlocks = isRoot ? found.bfree : found.bavail;
  return { freeBytes: freeBlocks * found.bsize, totalBytes: found.blocks * found.bsize };
}

/**
 * Throws `DISK_FULL` unless the file system of `folder` has space for a transaction with `bytes` of changes, or its
 * space is unknown.
 */
export async function requireRoom(folder: string, bytes: number): Promise<void> {
  const free = (await diskSpace(folder))?.freeBytes ?? Number.POSITIVE_INFINITY;
  const needed = overheadBytes + growth * bytes;
  if (free >= needed) return;
  const [has, needs] = [free, needed].map((size) => `${(size / 1024 ** 2).toFixed(1)} MiB`);
  throw new GrapevineError(
    'DISK_FULL',
    `The store accepts no writes until there is free space: its disk has ${has}, needs ${needs}.`,
    {
      retryAfterSeconds: 1,
    },
  );
}
