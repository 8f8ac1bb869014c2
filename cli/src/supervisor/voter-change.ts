import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { CommandError } from '../command-error.ts';

/**
 * `up` changes the voters of all nodes at once, for example from one to three. Voters that did not run last time could
 * then form a majority that is missing settlements. So after a change, each voter abstains until it has the data of the
 * other voters, like a voter that was restored from a backup.
 */
export function recordVoters(dataDir: string, voters: readonly string[]): void {
  const path = `${dataDir}/voters`;
  const list = `${voters.toSorted().join(' ')}\n`;
  try {
    const last = existsSync(path) ? readFileSync(path, 'utf8') : undefined;
    if (last === list) return;
    const votes = last === undefined ? [] : voters.map((voter) => `${dataDir}/${voter}/queue-votes`);
    for (const file of votes.filter(existsSync)) writeFileSync(file, 'lost\n', { flush: true });
    writeFileSync(path, list, { mode: 0o600, flush: true });
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    throw new CommandError(`cannot record the voters in ${dataDir} (${code}); check its permissions and its disk`);
  }
}
