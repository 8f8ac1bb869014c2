// @ts-check

/**
 * @typedef {object} ReplaceableProcess
 * @property {(file: string, args: readonly string[], env: Environment) => never} [execve]
 * @property {object} [stdin]
 * @property {object} [stdout]
 * @property {object} [stderr]
 *
 * @typedef {Readonly<Record<string, string | undefined>>} Environment
 * @typedef {{ _handle?: { setBlocking?(isBlocking: boolean): unknown } }} StandardStream
 */

/**
 * Replaces this process by the program `file`. Returns only if this Node cannot do that: on Windows, and before 22.15.
 *
 * Node makes the pipes of its standard streams non-blocking, and undoes that at its exit, but not at `execve`. The
 * caller shares these pipes, so the next read of a calling shell would fail with "Resource temporarily unavailable".
 * The earlier mode is unknown, so the pipes become blocking, as shells expect them.
 * Plain JavaScript, because the entry point in `bin/` needs it before it loads a program.
 *
 * @param {ReplaceableProcess} host
 * @param {string} file
 * @param {readonly string[]} args
 * @param {Environment} env
 */
export function replaceProcess(host, file, args, env) {
  if (host.execve === undefined) return;
  for (const stream of [host.stdin, host.stdout, host.stderr]) {
    // Node has no public function for this.
    /** @type {StandardStream | undefined} */ (stream)?._handle?.setBlocking?.(true);
  }
  host.execve(file, [file, ...args], env);
}
