import { rm, writeFile } from 'node:fs/promises';
import { setTimeout as delay } from 'node:timers/promises';

const pauseMs = 25;
/** Ten seconds of pauses. A command holds the lock for one write, so this is enough for hundreds of them. */
const maxAttempts = 400;

/** Waits until no other command is changing `path`, and keeps the others waiting until the result is disposed. */
export async function lockFile(path: string): Promise<AsyncDisposable> {
  const lock = `${path}.lock`;
  for (let attempt = 0; attempt < maxAttempts; attempt++) {
    try {
      await writeFile(lock, '', { flag: 'wx', mode: 0o600 });
      return { [Symbol.asyncDispose]: () => rm(lock, { force: true }) };
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
    }
    await delay(pauseMs);
  }
  throw new Error(`another command is changing it; if none runs, remove ${lock}`);
}
