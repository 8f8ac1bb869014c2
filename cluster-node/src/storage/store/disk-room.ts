import { statfs } from 'node:fs/promises';
import { userInfo } from 'node:os';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';

/** Bytes that a transaction writes in addition to its data: the pages from the root to each changed leaf. */
const overheadBytes = 1024 * 1024;
/** Allows for leaves that are partly empty, and for split ones, which are written twice. */
const growth = 2;

/** Determined once, because it reads the system's list of users. */
const isRoot = userInfo().uid === 0;

/**
 * Throws `DISK_FULL` unless the file system of `folder` has space for a transaction with `bytes` of changes. Assumes enough
 * space if the file system does not report it, like some network file systems.
 */
export async function requireRoom(folder: string, bytes: number): Promise<void> {
  const found = await statfs(folder).catch(() => undefined);
  if (found === undefined || found.blocks === 0) return;
  // Some file systems reserve a part for root.
  const blocks = isRoot ? found.bfree : found.bavail;
  const free = blocks * found.bsize;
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
