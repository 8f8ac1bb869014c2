import { randomUUID } from 'node:crypto';
import { rename, rm, writeFile } from 'node:fs/promises';

/**
 * Writes `text` to `path`, readable only by this user (mode 600). Readers see either the old or the new content, never
 * a part.
 */
export async function writePrivateFile(path: string, text: string): Promise<void> {
  // Another command may be writing the same file, and an existing file would keep its mode.
  const unfinished = `${path}.${randomUUID().slice(0, 8)}.new`;
  try {
    await writeFile(unfinished, text, { mode: 0o600, flush: true });
    await rename(unfinished, path);
  } catch (error) {
    await rm(unfinished, { force: true }).catch(() => {});
    throw error;
  }
}
