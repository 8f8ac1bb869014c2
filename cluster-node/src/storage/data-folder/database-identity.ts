import { realpathSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { unusable } from '../store/disk/disk-trouble.ts';
import { readIfPresent } from '../store/disk/durable-file.ts';
import { dataFile } from '../store/lmdb/lmdb-key-value.ts';
import { ownerFile } from './folder-owner.ts';

/** The folder of the database within a data folder. */
export function databaseFolder(dataDir: string): string {
  return join(dataDir, 'db');
}

/** Names the database file to which the origin in `origin.key` writes. */
export function originDatabaseFile(dataDir: string): string {
  return join(dataDir, 'origin-database');
}

/**
 * Changes when the file is copied, but not when it is written, renamed or mounted elsewhere. Inodes alone are reused,
 * so it includes the file's time of birth. If the system reports none, the last change of the file `owner` takes its
 * place, which no copy of the folder can keep. Only then does it also change with the folder's user or permissions.
 */
export function databaseIdentity(dataDir: string): string {
  return fileIdentity(dataDir, dataFile(databaseFolder(dataDir)));
}

/** The identity that the database of a folder has once this file is renamed to it. */
export function fileIdentity(dataDir: string, path: string): string {
  const { ino, birthtimeNs } = statSync(path, { bigint: true });
  // File systems that store no times of birth, such as NFS, report 0.
  if (birthtimeNs !== 0n && reportsBirths(realpathSync(path))) return `${ino} ${birthtimeNs}\n`;
  const owner = statSync(ownerFile(dataDir), { bigint: true, throwIfNoEntry: false });
  return `${ino} owner ${owner?.ctimeNs ?? 0}\n`;
}

/**
 * Without the system call statx, Node reports the last change of each file as its birth. Both times of a new file can
 * be equal anyway, but not those of all folders above it.
 */
function reportsBirths(path: string): boolean {
  const { birthtimeNs, ctimeNs } = statSync(path, { bigint: true });
  return birthtimeNs !== ctimeNs || (dirname(path) !== path && reportsBirths(dirname(path)));
}

/**
 * Whether a database is known to be another one than that to which the origin wrote. It may then lack the end of the
 * origin's log.
 */
export function isCopy(recorded: string | undefined, identity: string): boolean {
  if (recorded !== undefined && isEarlierForm(recorded, identity)) return false;
  return recorded !== undefined && recorded !== identity;
}

/**
 * On a system without times of birth, releases before 0.5.0 recorded the last change of the database, or 0. The folder
 * is still the same one if its file `owner` is not newer than that change. With 0, only the inode tells.
 */
function isEarlierForm(recorded: string, identity: string): boolean {
  const [, recordedInode, changedNs] = /^(\d+) (\d+)\n$/.exec(recorded) ?? [];
  const [, inode, ownerNs] = /^(\d+) owner (\d+)\n$/.exec(identity) ?? [];
  if (changedNs === undefined || ownerNs === undefined) return false;
  return inode === recordedInode && (changedNs === '0' || BigInt(ownerNs) <= BigInt(changedNs));
}

/** Whether a database is known to be the recorded one. */
export function isOriginal(recorded: string | undefined, identity: string): boolean {
  return recorded !== undefined && !isCopy(recorded, identity);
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
