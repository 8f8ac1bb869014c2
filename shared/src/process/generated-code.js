// @ts-check
/**
 * No process of Grapevine turns text into code, so that a mistake in a library cannot let a caller run code. Plain
 * JavaScript, because the entry point in `bin/` imports it before it loads a program, also in an installed package.
 */
import { restartNode } from './restart-node.js';

/** A child needs it as an argument only if it does not inherit the environment. */
export const noGeneratedCode = '--disallow-code-generation-from-strings';

/**
 * Makes `eval` and `new Function` throw in this process, in its threads, and in the children that inherit its
 * environment. Every program calls it first. Libraries never do, because they run in the processes of users.
 *
 * A process without the flag starts again: see `restartNode`.
 *
 * @param {NodeJS.Process} host
 */
export function forbidGeneratedCode(host) {
  host.env['NODE_OPTIONS'] = nodeOptionsOf(host.env);
  // Restarts at most once. A preloaded module may have replaced `Function`, and would do so again after every restart.
  if (host.execArgv.at(-1) === noGeneratedCode || !canGenerateCode()) return;
  restartNode(host, [noGeneratedCode]);
}

/**
 * Returns the `NODE_OPTIONS` of an environment, with the flag.
 *
 * @param {NodeJS.ProcessEnv} environment
 */
export function nodeOptionsOf(environment) {
  const options = environment['NODE_OPTIONS'] ?? '';
  return options.includes(noGeneratedCode) ? options : `${options} ${noGeneratedCode}`.trim();
}

function canGenerateCode() {
  try {
    new Function('');
    return true;
  } catch {
    return false;
  }
}
