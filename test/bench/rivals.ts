/**
 * Packages that Grapevine is compared with. They are not dependencies of the project, and are installed for the first
 * benchmark that needs them.
 */
import { spawnSync } from 'node:child_process';
import { statSync } from 'node:fs';
import { createRequire } from 'node:module';
import { fileURLToPath } from 'node:url';

const directory = new URL('./rivals/', import.meta.url);

/** Deadline for the installation of about a hundred small packages, in milliseconds. */
const installMs = 120_000;

/** Installs the locked versions in `rivals/` unless they are installed. Throws npm's error if that fails. */
export function installRivals(print: (line: string) => void): void {
  if (installedSinceLocked()) return;
  print('Installing the packages to compare with (test/bench/rivals, only once) …');
  const result = spawnSync('npm', ['ci', '--ignore-scripts', '--no-audit', '--no-fund', '--loglevel=error'], {
    cwd: fileURLToPath(directory),
    encoding: 'utf8',
    timeout: installMs,
  });
  if (result.status !== 0) {
    throw new Error(`npm ci failed in test/bench/rivals: ${result.error?.message ?? result.stderr.trim()}`);
  }
}

function installedSinceLocked(): boolean {
  const installed = statSync(new URL('node_modules/.package-lock.json', directory), { throwIfNoEntry: false });
  return installed !== undefined && installed.mtimeMs >= statSync(new URL('package-lock.json', directory)).mtimeMs;
}

/**
 * Returns the module `name` from `rivals/`. Callers declare the types that they need, because the packages' types are
 * not part of the project.
 */
export function rival(name: string): unknown {
  return createRequire(directory)(name);
}
