import { statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { databaseFolder } from '../node-store.ts';
import { unusable } from '../store/disk-trouble.ts';
import { readIfPresent } from '../store/durable-file.ts';
import { dataFile } from '../store/lmdb-key-value.ts';

/** Names the database file with which this node votes. Anything else means that it may have forgotten what it voted on. */
const fileName = 'queue-votes';

/**
 * Returns whether the voter with this folder has to recover before it votes for owners of work queues. An empty folder may replace one
 * that was lost, and a copy may be an old backup. The file remembers this until `votesRecovered`, because the node may restart with a part of the data.
 */
export function hasLostVotes(dataDir: string, isEmpty: boolean): boolean {
  const recorded = readIfPresent(join(dataDir, fileName));
  const identity = databaseIdentity(dataDir);
  // Without the file, the node has never voted.
  const isLost = isEmpty || (recorded !== undefined && recorded !== identity);
  if (isLost || recorded === undefined) write(dataDir, isLost ? 'lost\n' : identity);
  return isLost;
}

export function votesRecovered(dataDir: string): void {
  write(dataDir, databaseIdentity(dataDir));
}

/** Changes when the file is copied, but not when it is written, renamed, mounted elsewhere or given to another user. Inodes alone are reused. */
function databaseIdentity(dataDir: string): string {
  const { ino, birthtimeNs } = statSync(dataFile(databaseFolder(dataDir)), { bigint: true });
  return `${ino} ${birthtimeNs}\n`;
}

function write(dataDir: string, text: string): void {
  const path = join(dataDir, fileName);
  try {
    writeFileSync(path, text, { flush: true });
  } catch (error) {
    throw unusable(`write ${path}`, error);
  }
}
