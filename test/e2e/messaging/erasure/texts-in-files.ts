import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';

/** The paths of all files in `folder`, at any depth, that contain `text`. */
export async function filesWith(directory: string, text: string): Promise<string[]> {
  const entries = await readdir(directory, { recursive: true, withFileTypes: true });
  const paths = entries.filter((entry) => entry.isFile()).map(({ parentPath, name }) => join(parentPath, name));
  const found = await Promise.all(paths.map(async (path) => (await readFile(path)).includes(text)));
  return paths.filter((_, i) => found[i]);
}
