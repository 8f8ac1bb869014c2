import { fstatSync, readSync, statSync } from 'node:fs';
import { isatty } from 'node:tty';

/**
 * Returns whether SIGHUP was ignored when this process started, as under nohup. Node resets ignored signals before any
 * JavaScript runs, so `bin/grapevine.js` records that state in the environment. If that file did not run as a shell
 * script, as with `npm start`, the function detects nohup by how it changes standard input and output.
 */
export function isHangupIgnored(env: Readonly<Record<string, string | undefined>>, directory: string): boolean {
  if (env['GRAPEVINE_HANGUP'] === 'ignored') return true;
  // npm changes the working directory to the package's directory, but scripts that it runs may start nohup in another
  // directory.
  const directories = [directory, env['INIT_CWD'] ?? directory, env['HOME'] ?? directory];
  return isUnreadableDevice(0) || directories.some((one) => isSameFile(1, `${one}/nohup.out`));
}

/** GNU nohup replaces a terminal at standard input by `/dev/null`, opened for writing only. */
function isUnreadableDevice(descriptor: number): boolean {
  if (isatty(descriptor)) return false;
  try {
    if (fstatSync(descriptor).isCharacterDevice()) readSync(descriptor, new Uint8Array(1));
    return false;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EBADF';
  }
}

function isSameFile(descriptor: number, path: string): boolean {
  try {
    const open = fstatSync(descriptor);
    const named = statSync(path);
    return open.ino === named.ino && open.dev === named.dev;
  } catch {
    return false;
  }
}
