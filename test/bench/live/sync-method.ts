import { spawnSync } from 'node:child_process';
import { closeSync, mkdirSync, openSync, rmSync, writeFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';

/**
 * How a JetStream server flushes each message before it acknowledges it. Since release 2.10, it has an option. Debian
 * 12 has an earlier one; there, the file system does it: with the attribute `S` on a directory of ext4, every write to
 * its new files is synchronous.
 */
export type SyncMethod = 'option' | 'file attribute';

/** For a message if there is no method. */
export const syncNeeds =
  'nats-server 2.10 or newer on PATH, or a directory for temporary files on ext4 and the permission for chattr +S';

/**
 * Synchronous writes take this many times as long as others, or the attribute has no effect. With it, they wait for the
 * disk.
 */
const minSlowdown = 10;
const sampleWrites = 20;

/** Returns the method that works here, or undefined. `folder` must exist. */
export function findSyncMethod(directory: string): SyncMethod | undefined {
  const config = join(directory, 'sync.conf');
  writeFileSync(config, 'jetstream { sync_interval: always }\n');
  if (spawnSync('nats-server', ['-t', '-c', config], { stdio: 'ignore' }).status === 0) return 'option';
  const sample = join(directory, 'sample');
  mkdirSync(sample);
  try {
    const usualMs = writeMs(join(sample, 'usual'));
    makeSynchronous(sample);
    return writeMs(join(sample, 'synchronous')) > minSlowdown * usualMs ? 'file attribute' : undefined;
  } catch {
    // The file system has no such attribute, or only the administrator may set it.
    return undefined;
  } finally {
    rmSync(sample, { recursive: true });
  }
}

/** Prepares the directory of a server for `method`. Returns what the server needs in its `jetstream` settings. */
export function applySyncMethod(method: SyncMethod, directory: string): string {
  if (method === 'option') return 'sync_interval: always';
  makeSynchronous(directory);
  return '';
}

/**
 * Makes all writes to files synchronous that are created in this directory from now on. Throws if the file system
 * cannot do that.
 */
function makeSynchronous(directory: string): void {
  const { status, stderr, error } = spawnSync('chattr', ['+S', directory], { encoding: 'utf8' });
  if (status !== 0) throw error ?? new Error(stderr);
}

/** The shortest of some short writes to a new file, in milliseconds: other programs only make writes slower. */
function writeMs(file: string): number {
  const descriptor = openSync(file, 'w');
  const times = Array.from({ length: sampleWrites }, () => {
    const started = performance.now();
    writeSync(descriptor, 'x'.repeat(300));
    return performance.now() - started;
  });
  closeSync(descriptor);
  return Math.min(...times);
}
