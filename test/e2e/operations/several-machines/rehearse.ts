import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import process from 'node:process';
import { text } from 'node:stream/consumers';
import type { TestContext } from 'node:test';

/** Runs phases and generated faults of main.ts. All of them together would take longer than one test file may. */
export function rehearse(context: TestContext, phases: readonly string[], faults?: RegExp): Promise<void> {
  const program = [join(import.meta.dirname, 'main.ts'), '--only', phases.join()];
  if (faults !== undefined) program.push('--faults', faults.source);
  return runRehearsal(context, program);
}

/** Runs a file with its arguments. It must succeed, and its output becomes a diagnostic of the test. */
export async function runRehearsal(context: TestContext, program: readonly string[]): Promise<void> {
  const child = spawn(process.execPath, program, { stdio: ['ignore', 'pipe', 'pipe'] });
  // However the test ends: the program then ends all machines.
  process.once('exit', () => child.kill('SIGTERM'));
  for (const signal of ['SIGTERM', 'SIGINT'] as const) process.once(signal, () => process.exit(1));
  const [output, errors, [code]] = await Promise.all([text(child.stdout), text(child.stderr), once(child, 'close')]);
  assert.equal(code, 0, `${output}\n${errors}`);
  context.diagnostic(output);
}
