import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { unusable } from '../store/disk/disk-trouble.ts';
import { readIfPresent } from '../store/disk/durable-file.ts';
import { databaseIdentity, isCopy } from './database-identity.ts';

/**
 * Names the database file with which this node votes. Anything else means that it may have forgotten what it voted on.
 */
export function votesFile(dataDir: string): string {
  return join(dataDir, 'queue-votes');
}

/**
 * Returns whether the voter with this folder has to recover before it votes for owners of work queues. An empty folder
 * may replace one that was lost, and a copy may be an old backup. The file remembers this until `votesRecovered`,
 * because the node may restart with a part of the data.
 */
export function hasLostVotes(dataDir: string, isEmpty: boolean): boolean {
  const recorded = readIfPresent(votesFile(dataDir));
  const identity = databaseIdentity(dataDir);
  // Without the file, the node has never voted.
  const isLost = isEmpty || isCopy(recorded, identity);
  if (isLost || recorded !== identity) write(dataDir, isLost ? 'lost\n' : identity);
  return isLost;
}

export function votesRecovered(dataDir: string): void {
  write(dataDir, databaseIdentity(dataDir));
}

function write(dataDir: string, text: string): void {
  const path = votesFile(dataDir);
  try {
    writeFileSync(path, text, { flush: true });
  } catch (error) {
    throw unusable(`write ${path}`, error);
  }
}
