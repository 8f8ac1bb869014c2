import { realpathSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { dataFile } from '../lmdb/lmdb-key-value.ts';
import { ownerFile } from './directory-owner.ts';

export function databaseDirectory(dataDir: string): string {
  return join(dataDir, 'db');
}

/**
 * Identifies the database file. The identity changes when the file is copied, but not when the file is written, renamed
 * or mounted elsewhere. Inodes are reused, so the identity also includes the file's birth time. If the system reports
 * no birth time, the last change of the file `owner` is used instead, which no copy of the directory can keep. Only in
 * that case does the identity also change with the directory's user or permissions.
 */
export function databaseIdentity(dataDir: string): string {
  return fileIdentity(dataDir, dataFile(databaseDirectory(dataDir)));
}

/**
 * The identity that a directory's database will have once the file at `path` has been renamed to become that database.
 */
export function fileIdentity(dataDir: string, path: string): string {
  const { ino, birthtimeNs } = statSync(path, { bigint: true });
  // File systems that store no birth times, such as NFS, report 0.
  if (birthtimeNs !== 0n && reportsBirths(realpathSync(path))) return `${ino} ${birthtimeNs}\n`;
  const owner = statSync(join(dataDir, ownerFile), { bigint: true, throwIfNoEntry: false });
  return `${ino} owner ${owner?.ctimeNs ?? 0}\n`;
}

/**
 * Whether the system reports real birth times. Without the system call statx, Node reports each file's last change
 * instead. The two times of a new file can be equal anyway, but not the times of all directories above it.
 */
function reportsBirths(path: string): boolean {
  const { birthtimeNs, ctimeNs } = statSync(path, { bigint: true });
  return birthtimeNs !== ctimeNs || (dirname(path) !== path && reportsBirths(dirname(path)));
}
