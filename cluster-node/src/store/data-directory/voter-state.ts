import type { DataDirectory } from './data-directory.ts';
import { isCopy } from './origin-database.ts';

/** Names the database file with which this node votes. With any other file, the node may have forgotten its votes. */
export const votesFile = 'queue-votes';

/**
 * Returns whether the voter with this directory has to recover before it votes for owners of work queues. An empty
 * directory may replace a directory that was lost, and a copy may be an old backup. The file remembers this until
 * `votesRecovered`, because the node may restart with a part of the data.
 */
export function hasLostVotes(directory: DataDirectory, isEmpty: boolean): boolean {
  const recorded = directory.read(votesFile);
  const identity = directory.databaseIdentity();
  // Without the file, the node has never voted.
  const isLost = isEmpty || isCopy(recorded, identity);
  if (isLost || recorded !== identity) directory.write(votesFile, isLost ? 'lost\n' : identity);
  return isLost;
}

export function votesRecovered(directory: DataDirectory): void {
  directory.write(votesFile, directory.databaseIdentity());
}
