import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { unusable } from '../disk/disk-trouble.ts';

export interface DirectoryLock {
  release(): void;
}

/** Open databases. A database that nothing refers to would be collected and closed, which ends its lock. */
const held = new Set<DatabaseSync>();

/**
 * Locks a data directory for this process. Node has no `flock`, but its built-in SQLite locks files with the system's
 * own method. The lock ends with the process, even after a crash, and leaves nothing to clean up. The file stays empty.
 * Throws `DATA_DIR_IN_USE` if another process has the lock, and `DATA_DIR_UNUSABLE` if the file cannot be created.
 */
export function lockDirectory(directory: string): DirectoryLock {
  const path = lockFile(directory);
  let database: DatabaseSync | undefined;
  try {
    database = new DatabaseSync(path, { timeout: 0 });
    database.exec('PRAGMA journal_mode = MEMORY; BEGIN EXCLUSIVE');
    return hold(database);
  } catch (error) {
    database?.close();
    if (!isBusy(error)) throw unusable(`lock ${path}`, error);
    const reason = `Another process uses the data directory ${directory}, or its file system cannot lock files.`;
    throw new GrapevineError('DATA_DIR_IN_USE', reason, { cause: error });
  }
}

export function lockFile(directory: string): string {
  return join(directory, 'lock');
}

function hold(database: DatabaseSync): DirectoryLock {
  held.add(database);
  return {
    release: () => {
      held.delete(database);
      database.close();
    },
  };
}

/** SQLITE_BUSY: another process has the lock. SQLite also returns this code for ENOLCK. */
function isBusy(error: unknown): boolean {
  return error instanceof Error && 'errcode' in error && error.errcode === 5;
}
