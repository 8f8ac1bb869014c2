import { realpathSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { dataFile } from '../lmdb/lmdb-key-value.ts';
import { ownerFile } from './directory-owner.ts';

export function databaseDirectory(dataDir: string): string {
  return join(dataDir, 'db');
}

/**
 * Changes when the file is copied, but not when it is written, renamed or mounted elsewhere. Inodes alone are reused,
 * so it includes the file's time of birth. If the system reports none, the last change of the file `owner` takes its
 * place, which no copy of the directory can keep. Only then does it also change with the directory's user or
 * permissions.
 */
export function databaseIdentity(dataDir: string): string {
  return fileIdentity(dataDir, dataFile(databaseDirectory(dataDir)));
}

/** The identity that the database of a directory has once this file is renamed to it. */
export function fileIdentity(dataDir: string, path: string): string {
  const { ino, birthtimeNs } = statSync(path, { bigint: true });
  // File systems that store no times of birth, such as NFS, report 0.
  if (birthtimeNs !== 0n && reportsBirths(realpathSync(path))) return `${ino} ${birthtimeNs}\n`;
  const owner = statSync(join(dataDir, ownerFile), { bigint: true, throwIfNoEntry: false });
  return `${ino} owner ${owner?.ctimeNs ?? 0}\n`;
}

/**
 * Whether the system reports real times of birth. Without the system call statx, Node reports each file's last change
 * instead. The two times of a new file can be equal anyway, but not those of all directories above it.
 */
function reportsBirths(path: string): boolean {
  const { birthtimeNs, ctimeNs } = statSync(path, { bigint: true });
  return birthtimeNs !== ctimeNs || (dirname(path) !== path && reportsBirths(dirname(path)));
}
