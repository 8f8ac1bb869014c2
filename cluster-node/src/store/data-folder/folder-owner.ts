import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { DataFolder } from './data-folder.ts';

/** This file is written only once, at the first start. `database-identity.ts` relies on that. */
export const ownerFile = 'owner';

/**
 * Records in a data folder which node it belongs to, and rejects every other node. If two nodes swapped folders, each
 * would write to the other's log. The caller must hold the folder's lock. Throws `DATA_DIR_FOREIGN` for another node's
 * folder, and `DATA_DIR_UNUSABLE` or `DISK_FULL` if the file cannot be read or written.
 */
export function claimFolder(folder: DataFolder, node: string): void {
  const owner = folder.read(ownerFile)?.trim();
  // The file is empty if a crash came between creating and writing it.
  if (owner === undefined || owner === '') {
    folder.write(ownerFile, `${node}\n`);
  } else if (owner !== node) {
    throw new GrapevineError(
      'DATA_DIR_FOREIGN',
      `According to ${folder.pathOf(ownerFile)}, the folder belongs to ${owner}, this is ${node}.`,
    );
  }
}
