import type { DataDirectory } from './data-directory.ts';

/** Names the database file to which the origin in `origin.key` writes. */
export const originDatabaseFile = 'origin-database';

/**
 * Whether a database is known to differ from the database to which the origin wrote. It may then be missing the end of
 * the origin's log.
 */
export function isCopy(recorded: string | undefined, identity: string): boolean {
  if (recorded !== undefined && isEarlierForm(recorded, identity)) return false;
  return recorded !== undefined && recorded !== identity;
}

/**
 * On a system without birth times, releases before 0.5.0 recorded the last change of the database, or 0. The directory
 * is still the same if its file `owner` is not newer than that change. With 0, only the inode tells.
 */
function isEarlierForm(recorded: string, identity: string): boolean {
  const [, recordedInode, changedNs] = /^(\d+) (\d+)\n$/.exec(recorded) ?? [];
  const [, inode, ownerNs] = /^(\d+) owner (\d+)\n$/.exec(identity) ?? [];
  if (changedNs === undefined || ownerNs === undefined) return false;
  return inode === recordedInode && (changedNs === '0' || BigInt(ownerNs) <= BigInt(changedNs));
}

/** Whether a database is known to be the recorded database. */
export function isOriginal(recorded: string | undefined, identity: string): boolean {
  return recorded !== undefined && !isCopy(recorded, identity);
}

/** Returns undefined if nothing was recorded. Throws `DATA_DIR_UNUSABLE`. */
export function readOriginDatabase(directory: DataDirectory): string | undefined {
  // The file is empty if a crash or a full disk came between creating and writing it.
  return directory.read(originDatabaseFile) || undefined;
}
