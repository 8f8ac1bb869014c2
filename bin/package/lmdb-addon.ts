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
  return createRequire(import.meta.url)(`@lmdb/lmdb-${process.platform}-${process.arch}/node.napi${libc}.node`);
}
