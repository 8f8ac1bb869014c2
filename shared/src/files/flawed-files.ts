import { access, constants, stat } from 'node:fs/promises';
import type { RejectedFile } from './file-report.ts';

/** Returns the files among `paths` that are missing, empty or unreadable. */
export async function flawedFiles(paths: readonly string[]): Promise<RejectedFile[]> {
  return (await Promise.all([...new Set(paths)].map(check))).flat();
}

async function check(path: string): Promise<RejectedFile | []> {
  try {
    await access(path, constants.R_OK);
    const found = await stat(path);
    if (found.isDirectory()) return { path, flaw: 'unreadable' };
    return found.size === 0 ? { path, flaw: 'empty' } : [];
  } catch (error) {
    return { path, flaw: (error as NodeJS.ErrnoException).code === 'ENOENT' ? 'missing' : 'unreadable' };
  }
}
