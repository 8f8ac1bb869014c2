import type { Stats } from 'node:fs';
import { open, rm } from 'node:fs/promises';

/**
 * Creates and flushes a file with the owner and mode of `model`, so that a node can use the file even if root has
 * created it. Throws a system error if the file exists, or if this user may not give the file to that owner.
 */
export async function createLike(model: Stats, path: string, content = ''): Promise<void> {
  await using file = await open(path, 'wx', 0o600);
  try {
    await file.chown(model.uid, model.gid);
    await file.chmod(model.mode & 0o777);
    await file.writeFile(content);
    await file.sync();
  } catch (error) {
    await rm(path);
    throw error;
  }
}
