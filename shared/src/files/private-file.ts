import { randomUUID } from 'node:crypto';
import { open, rename, rm } from 'node:fs/promises';

interface Owner {
  readonly uid: number;
  readonly gid: number;
}

/**
 * Writes `text` to `path`, readable only by this user (mode 600). Readers see either the old or the new content, never
 * a part. With `owner`, the file belongs to that user instead, if the current user may give files away.
 */
export async function writePrivateFile(path: string, text: string, owner?: Owner): Promise<void> {
  // Another command may be writing the same file, and an existing file would keep its mode.
  const unfinished = `${path}.${randomUUID().slice(0, 8)}.new`;
  try {
    await create(unfinished, text, owner);
    await rename(unfinished, path);
  } catch (error) {
    await rm(unfinished, { force: true }).catch(() => {});
    throw error;
  }
}

async function create(path: string, text: string, owner: Owner | undefined): Promise<void> {
  await using file = await open(path, 'wx', 0o600);
  if (owner !== undefined) await file.chown(owner.uid, owner.gid).catch(() => {});
  await file.writeFile(text);
  await file.sync();
}
