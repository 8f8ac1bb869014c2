/**
 * Loads LMDB's native code from the package that has it for this platform. The build puts this in the place of the
 * module that lmdb uses, so that users need not install lmdb itself: it has an install script, at which pnpm stops and
 * others warn.
 */
import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import process from 'node:process';

export default function loadAddon(): unknown {
  const libc = process.platform === 'linux' ? (existsSync('/etc/alpine-release') ? '.musl' : '.glibc') : '';
  const name = `@lmdb/lmdb-${process.platform}-${process.arch}`;
  try {
    return createRequire(import.meta.url)(`${name}/node.napi${libc}.node`);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'MODULE_NOT_FOUND') throw error;
    // The program is still being loaded, so nothing could catch an error and print it.
    process.stderr.write(
      `grapevine: the database needs the package ${name}, which is not installed. npm leaves it out with ` +
        '--omit=optional, and if it reaches no registry. Install Grapevine again, or see "Hosts without a registry" ' +
        'in docs/operations/cluster.md.\n',
    );
    return process.exit(1);
  }
}
