import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { DataDirectory } from './data-directory.ts';

/** This file is written only once, at the first start. `database-identity.ts` relies on that. */
export const ownerFile = 'owner';

/**
 * Records in a data directory which node it belongs to, and rejects every other node. If two nodes swapped directories,
 * each would write to the other's log. The caller must hold the directory's lock. Throws `DATA_DIR_FOREIGN` for another
 * node's directory, and `DATA_DIR_UNUSABLE` or `DISK_FULL` if the file cannot be read or written.
 */
export function claimDirectory(directory: DataDirectory, node: string): void {
  const owner = directory.read(ownerFile)?.trim();
  // The file is empty if a crash came between creating and writing it.
  if (owner === undefined || owner === '') {
    directory.write(ownerFile, `${node}\n`);
  } else if (owner !== node) {
    throw new GrapevineError(
      'DATA_DIR_FOREIGN',
      `According to ${directory.pathOf(ownerFile)}, the directory belongs to ${owner}, this is ${node}.`,
    );
  }
}
