import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { unusable } from '../store/disk/disk-trouble.ts';
import { readIfPresent } from '../store/disk/durable-file.ts';

/** Is written once, at the first start. `database-identity.ts` relies on that. */
export function ownerFile(dataDir: string): string {
  return join(dataDir, 'owner');
}

/**
 * Records in a data folder which node it belongs to, and rejects every other node. If two nodes swapped folders, each
 * would write to the other's log. The caller must hold the folder's lock. Throws `DATA_DIR_FOREIGN` for another node's
 * folder, and `DATA_DIR_UNUSABLE` or `DISK_FULL` if the file cannot be read or written.
 */
export function claimFolder(dataDir: string, node: string): void {
  const path = ownerFile(dataDir);
  const owner = readIfPresent(path)?.trim();
  // The file is empty if a crash came between creating and writing it.
  if (owner === undefined || owner === '') {
    write(path, node);
  } else if (owner !== node) {
    throw new GrapevineError(
      'DATA_DIR_FOREIGN',
      `According to ${path}, the folder belongs to ${owner}, this is ${node}.`,
    );
  }
}

function write(path: string, node: string): void {
  try {
    writeFileSync(path, `${node}\n`, { mode: 0o600, flush: true });
  } catch (error) {
    throw unusable(`write ${path}`, error);
  }
}
