import { rename, writeFile } from 'node:fs/promises';

/**
 * Writes `text` to `path`, readable only by this user (mode 600). Readers see either the old or the new content, never
 * a part.
 */
export async function writePrivateFile(path: string, text: string): Promise<void> {
  const unfinished = `${path}.new`;
  await writeFile(unfinished, text, { mode: 0o600, flush: true });
  await rename(unfinished, path);
}
