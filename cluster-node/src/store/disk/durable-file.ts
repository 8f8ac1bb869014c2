import { closeSync, fsyncSync, openSync, readFileSync, rmSync } from 'node:fs';
import { open, rename, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { unusable } from './disk-trouble.ts';

/** Replaces the file at `path` and flushes it. After a crash, either the old or the new file is there. */
export async function replaceDurably(path: string, content: Uint8Array): Promise<void> {
  const unfinished = unfinishedFile(path);
  await writeFile(unfinished, content, { mode: 0o600, flush: true });
  await renameDurably(unfinished, path);
}

/** Removes what an interrupted `replaceDurably` has left. On a full disk, that may be all the space there was. */
export function removeUnfinished(path: string): void {
  rmSync(unfinishedFile(path), { force: true });
}

function unfinishedFile(path: string): string {
  return `${path}.new`;
}

/** Renames a flushed file to `path` and flushes the change. After a crash, either the old or the new file is there. */
export async function renameDurably(file: string, path: string): Promise<void> {
  await rename(file, path);
  // Flush the directory too. Otherwise a crash could undo the renaming.
  await flushPath(dirname(path));
}

/** Flushes the content of a file, or the names in a directory. */
export async function flushPath(path: string): Promise<void> {
  await using file = await open(path, 'r');
  await file.sync();
}

/** Flushes a directory synchronously, so that a crash cannot undo a renaming in it. */
export function syncDirectory(path: string): void {
  const directory = openSync(path, 'r');
  try {
    fsyncSync(directory);
  } finally {
    closeSync(directory);
  }
}

/**
 * Reads a small file as text. Returns undefined if it does not exist. Throws `DATA_DIR_UNUSABLE` if it cannot be read.
 */
export function readIfPresent(path: string): string | undefined {
  try {
    return readFileSync(path, 'utf8');
  } catch (error) {
    if (error instanceof Error && 'code' in error && error.code === 'ENOENT') return undefined;
    throw unusable(`read ${path}`, error);
  }
}
