// @ts-check
import { replaceProcess } from './replace-process.js';

/**
 * Starts Node again with additional flags, which it reads only at its start. The new process has the same id, command
 * and environment. It has only the standard streams, and no channel for messages to its parent. Plain JavaScript,
 * because the entry point in `bin/` needs it before it loads a program.
 *
 * @param {NodeJS.Process} host
 * @param {readonly string[]} flags
 */
export function restartNode(host, flags) {
  replaceProcess(host, host.execPath, [...host.execArgv, ...flags, ...host.argv.slice(1)], host.env);
  throw new Error(`Start Node with ${flags.join(' ')}.`);
}
