import { statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { unusable } from '../store/disk-trouble.ts';
import { readIfPresent } from '../store/durable-file.ts';
import { dataFile } from '../store/lmdb-key-value.ts';

/** The folder of the database within a data folder. */
export function databaseFolder(dataDir: string): string {
  return join(dataDir, 'db');
}

/** Names the database file to which the origin in `origin.key` writes. */
export function originDatabaseFile(dataDir: string): string {
  return join(dataDir, 'origin-database');
}

/**
 * Changes when the file is copied, but not when it is written, renamed, mounted elsewhere or given to another user.
 * Inodes alone are reused.
 */
export function databaseIdentity(dataDir: string): string {
  return fileIdentity(dataFile(databaseFolder(dataDir)));
}

/** The identity that the database has once this file is renamed to it. */
export function fileIdentity(path: string): string {
  const { ino, birthtimeNs } = statSync(path, { bigint: true });
  return `${ino} ${birthtimeNs}\n`;
}

/**
 * Whether a database is known to be another one than that to which the origin wrote. It may then lack the end of the
 * origin's log.
 */
export function isCopy(recorded: string | undefined, identity: string): boolean {
  return recorded !== undefined && recorded !== identity;
}

/** Returns undefined if nothing was recorded. Throws `DATA_DIR_UNUSABLE`. */
export function readOriginDatabase(dataDir: string): string | undefined {
  // The file is empty if a crash or a full disk came between creating and writing it.
  return readIfPresent(originDatabaseFile(dataDir)) || undefined;
}

/** Throws `DATA_DIR_UNUSABLE` or `DISK_FULL`. */
export function recordOriginDatabase(dataDir: string, identity: string): void {
  const path = originDatabaseFile(dataDir);
  try {
    writeFileSync(path, identity, { flush: true });
  } catch (error) {
    throw unusable(`write ${path}`, error);
  }
}
