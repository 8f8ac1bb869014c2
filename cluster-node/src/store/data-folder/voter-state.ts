import type { DataFolder } from './data-folder.ts';
import { isCopy } from './origin-database.ts';

/** Names the database file with which this node votes. With any other, it may have forgotten its votes. */
export const votesFile = 'queue-votes';

/**
 * Returns whether the voter with this folder has to recover before it votes for owners of work queues. An empty folder
 * may replace one that was lost, and a copy may be an old backup. The file remembers this until `votesRecovered`,
 * because the node may restart with a part of the data.
 */
export function hasLostVotes(folder: DataFolder, isEmpty: boolean): boolean {
  const recorded = folder.read(votesFile);
  const identity = folder.databaseIdentity();
  // Without the file, the node has never voted.
  const isLost = isEmpty || isCopy(recorded, identity);
  if (isLost || recorded !== identity) folder.write(votesFile, isLost ? 'lost\n' : identity);
  return isLost;
}

export function votesRecovered(folder: DataFolder): void {
  folder.write(votesFile, folder.databaseIdentity());
}
