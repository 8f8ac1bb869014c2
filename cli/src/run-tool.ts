import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { jsonOrUndefined } from '@grapevine/shared/node-calls/json-call.ts';
import { type OnProgress, progressSchema } from '@grapevine/shared/progress/progress.ts';
import type { Context } from './context.ts';
import { programOf } from './services.ts';

/**
 * Runs one of the node's programs to its end. The program prints lines of JSON: its progress, and then its `result`.
 * `code` is null if a signal has ended it.
 */
export async function runTool(
  { root, host }: Pick<Context, 'root' | 'host'>,
  [tool, ...args]: readonly ['fsck' | 'compact' | 'move-archive', ...string[]],
  onProgress: OnProgress,
) {
  const program = programOf(root, `cluster-node/src/${tool}-main`);
  const child = spawn(host.execPath, [program, ...args], { stdio: ['ignore', 'pipe', 'pipe'], env: host.env });
  let result: unknown;
  const read = async (): Promise<void> => {
    for await (const line of createInterface({ input: child.stdout })) {
      const value = jsonOrUndefined(line);
      const progress = progressSchema.safeParse(value);
      if (progress.success) onProgress(progress.data);
      else result = value;
    }
  };
  const [errors] = await Promise.all([text(child.stderr), read(), once(child, 'close')]);
  return { result, code: child.exitCode, signal: child.signalCode, errors: errors.trim() };
}
