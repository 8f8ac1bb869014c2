/** The part of Node's `process` that `watchParent` needs. */
export interface ParentPort {
  /** Id of the current parent; it changes when the process that started this process ends. */
  readonly ppid: number;
  readonly env: Readonly<Record<string, string | undefined>>;
}

/** Milliseconds between two checks: well below the duration of a restart. A check is one system call. */
const intervalMs = 500;

/**
 * Calls `onGone` once when the parent process ends, if GRAPEVINE_PARENT contains its id. This is for parents such as
 * npm, which exist only to run this process and may be killed without forwarding the signal. If the variable was
 * inherited from a more distant ancestor, the ids differ, and nothing is watched. The returned function stops the
 * watch.
 */
export function watchParent(port: ParentPort, onGone: () => void): () => void {
  const parent = port.ppid;
  if (port.env['GRAPEVINE_PARENT'] !== String(parent)) return () => {};
  const timer = setInterval(() => {
    if (port.ppid === parent) return;
    clearInterval(timer);
    onGone();
  }, intervalMs);
  timer.unref();
  return () => clearInterval(timer);
}
