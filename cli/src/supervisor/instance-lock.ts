import { constants, copyFile, link, rm, writeFile } from 'node:fs/promises';
import { setTimeout as delay } from 'node:timers/promises';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { readIfExists } from '../files/read-if-exists.ts';
import { readProcessStat } from './process-stat.ts';

export interface LockHolder {
  readonly pid: number;
  isAlive(pid: number): boolean;
}

/** Far longer than writing a few bytes takes, in milliseconds. */
const writingMs = 200;
/** Attempts to create a lock. A third attempt is needed only if other processes take and release the lock meanwhile. */
const maxAttempts = 8;

interface Claim {
  readonly dataDir: string;
  readonly holder: LockHolder;
  /** A file with the content for the lock. */
  readonly unfinished: string;
}

/**
 * Locks `dataDir` for `holder` and returns the function that unlocks it. Throws `DATA_DIR_IN_USE` with the id of the
 * process that holds the lock. Ignores locks of processes that have ended.
 */
export async function lockDataDir(dataDir: string, holder: LockHolder): Promise<() => Promise<void>> {
  const path = `${dataDir}/up.lock`;
  const unfinished = `${path}.${holder.pid}`;
  await writeFile(unfinished, `${holder.pid} ${startOf(holder.pid)}`, { mode: 0o600 });
  try {
    await take(path, { dataDir, holder, unfinished });
  } finally {
    await rm(unfinished, { force: true });
  }
  return () => rm(path, { force: true });
}

/**
 * Creates the lock `path`. Removing an abandoned lock takes a second lock. Otherwise, if two processes both find the
 * lock abandoned, the slower process would remove the new lock of the faster process.
 */
async function take(path: string, claim: Claim): Promise<void> {
  for (let attempt = 0; attempt < maxAttempts; attempt++) {
    if (await createExclusively(claim.unfinished, path)) return;
    const found = await readLock(path);
    if (found === undefined) continue;
    requireAbandoned(found, claim);
    const removal = `${path}.removal`;
    await take(removal, claim);
    try {
      if ((await readLock(path)) === found) await rm(path, { force: true });
    } finally {
      await rm(removal, { force: true });
    }
  }
  throw new GrapevineError('DATA_DIR_IN_USE', `Cannot take the lock ${path}; if no cluster runs there, remove it.`);
}

/**
 * Creates `to` with the content of `from`; returns false if `to` exists. Uses a link, because a rename would overwrite
 * `to`, and an exclusive copy would show a file without its content at first. On file systems without links (FAT, some
 * network and container mounts), it falls back to the copy.
 */
async function createExclusively(from: string, to: string): Promise<boolean> {
  const unlessTaken = (error: NodeJS.ErrnoException): false => {
    if (error.code === 'EEXIST') return false;
    throw error;
  };
  const taken = () => true;
  return link(from, to)
    .then(taken, unlessTaken)
    .catch(() => copyFile(from, to, constants.COPYFILE_EXCL).then(taken, unlessTaken));
}

/**
 * Returns the lock's content; undefined if it is gone. Waits once if it is empty, because another process may be
 * writing it.
 */
async function readLock(path: string): Promise<string | undefined> {
  const text = await readIfExists(path);
  if (text !== '') return text;
  await delay(writingMs);
  return readIfExists(path);
}

function requireAbandoned(lock: string, { dataDir, holder }: Claim): void {
  const [pidText = '', start = ''] = lock.split(' ');
  const pid = Number(pidText);
  if (!Number.isInteger(pid) || pid <= 0 || !holder.isAlive(pid) || startOf(pid) !== start) return;
  throw new GrapevineError(
    'DATA_DIR_IN_USE',
    `A cluster already runs from ${dataDir} (process ${pid}); stop it with \`kill ${pid}\`, or start another one beside it: \`grapevine up --data-dir DIRECTORY --base-port PORT\``,
  );
}

/** Returns when a process started. Empty on systems without this information, where only the process id is compared. */
function startOf(pid: number): string {
  return readProcessStat(pid)?.start ?? '';
}
