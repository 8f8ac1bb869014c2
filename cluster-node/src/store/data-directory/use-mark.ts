/**
 * A process that crashes inside LMDB can log nothing. The process leaves this empty file behind, so that the next
 * process can log the crash.
 */
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

export interface UseMark {
  /** Whether the previous process has ended without closing the database. */
  readonly wasLeft: boolean;
  remove(): void;
}

/**
 * The caller holds the directory's lock. Never throws, because a node also starts and stops on a full or failed disk.
 */
export function markInUse(dataDir: string): UseMark {
  const path = join(dataDir, 'in-use');
  const wasLeft = existsSync(path);
  if (!wasLeft) attempt(() => writeFileSync(path, ''));
  return { wasLeft, remove: () => attempt(() => rmSync(path)) };
}

function attempt(change: () => void): void {
  try {
    change();
  } catch {
    // The error is ignored. At worst, the next start omits its warning about a crash, or warns without a crash.
  }
}
