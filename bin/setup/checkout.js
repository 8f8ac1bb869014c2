/** The directory that is set up, and the stamps that record what was done in it. */

import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

export const root = fileURLToPath(new URL('../..', import.meta.url));
/** The pinned Node. */
export const runtime = join(root, 'node_modules/.bin/node');

/**
 * Identifies the lock file and platform for which node_modules was installed. Optional packages differ between
 * platforms, so a copied directory is not valid.
 */
export function expectedStamp() {
  const lock = readFileSync(join(root, 'package-lock.json'));
  return `${createHash('sha256').update(lock).digest('hex')} ${process.platform} ${process.arch}\n`;
}

export function readStamp(file) {
  try {
    return readFileSync(file, 'utf8');
  } catch {
    return undefined;
  }
}
