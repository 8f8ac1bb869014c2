import { lstatSync, mkdtempSync, readdirSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';

/** Linux keeps the files of this directory in memory. */
const sharedMemory = '/dev/shm';
/** The size with which `lock.mdb` is created. LMDB needs less for its 126 readers, so it never enlarges the file. */
const tableBytes = 16 * 1024;

/**
 * Calls `open` with the directory in which LMDB should open `dataFile`.
 *
 * Every read writes to LMDB's table of readers, the mapped file `lock.mdb`. On a frozen file system, that write would
 * block the event loop. LMDB has no option for the location of this file, so LMDB gets a directory in memory with a
 * link to the data. If there can be no such directory, as on macOS, LMDB gets the real directory.
 *
 * Other processes cannot see such a table, so the caller must hold the lock of the data directory.
 */
export function withReadersInMemory<Opened>(
  dataFile: string,
  open: (directory: string) => Opened,
  memory = sharedMemory,
): Opened {
  // LMDB keeps its files open, and needs their names no longer.
  using made = new DisposableStack();
  let directory: string;
  try {
    const { dev, ino } = statSync(dirname(dataFile), { bigint: true });
    const prefix = `grapevine-${dev}-${ino}-`;
    directory = made.adopt(mkdtempSync(join(memory, prefix)), (path) => rmSync(path, { recursive: true }));
    removeAbandonedDirectories(directory, prefix);
    // If there is no free space, this write fails, whereas LMDB's write to the mapped file would end the process.
    writeFileSync(join(directory, 'lock.mdb'), new Uint8Array(tableBytes));
    symlinkSync(resolve(dataFile), join(directory, 'data.mdb'));
  } catch {
    directory = dirname(dataFile);
  }
  return open(directory);
}

/**
 * Removes the directories that crashed processes have left in memory. A corrupted database can crash the process while
 * it is being opened, and a supervisor repeats that forever.
 */
function removeAbandonedDirectories(current: string, prefix: string): void {
  const memory = dirname(current);
  for (const name of readdirSync(memory).filter((name) => name.startsWith(prefix))) {
    const path = join(memory, name);
    // Every user can create directories here, and could swap their contents for links during the removal.
    if (path !== current && lstatSync(path).uid === statSync(current).uid) rmSync(path, { recursive: true });
  }
}
