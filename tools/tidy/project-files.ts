import { readdirSync, readFileSync } from 'node:fs';
import { join, matchesGlob } from 'node:path';

/**
 * Returns the paths of the files that `.gitignore` does not exclude, relative to `root`. Needs no git, so it also works
 * in an unpacked archive.
 */
export function listProjectFiles(root: string): string[] {
  const lines = readFileSync(join(root, '.gitignore'), 'utf8').split(/\r?\n/);
  const patterns = ['.git', ...lines.filter((line) => line !== '' && !line.startsWith('#'))].map((line) =>
    line.replace(/\/$/, ''),
  );
  // gitignore(5): a pattern with a slash begins at the root, and one without matches a name at any depth.
  const isIgnored = (path: string, name: string): boolean =>
    patterns.some((pattern) => matchesGlob(pattern.includes('/') ? path : name, pattern.replace(/^\//, '')));
  const below = (folder: string): string[] =>
    readdirSync(join(root, folder), { withFileTypes: true }).flatMap((entry) => {
      const path = join(folder, entry.name);
      if (isIgnored(path, entry.name)) return [];
      return entry.isDirectory() ? below(path) : [path];
    });
  return below('');
}
