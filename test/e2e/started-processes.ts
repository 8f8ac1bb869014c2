import type { ChildProcess } from 'node:child_process';
import process from 'node:process';

/** Running processes, with the signal that ends each. */
const running = new Map<ChildProcess, NodeJS.Signals>();
process.on('exit', () => {
  for (const [child, signal] of running) child.kill(signal);
});
for (const signal of ['SIGTERM', 'SIGINT', 'SIGHUP'] as const) process.once(signal, () => process.exit(1));

/** Sends `signal` to `child` when this process ends. Ctrl-C does not reach a detached process. */
export function endWithThisProcess(child: ChildProcess, signal: NodeJS.Signals): void {
  running.set(child, signal);
  child.once('exit', () => running.delete(child));
}
