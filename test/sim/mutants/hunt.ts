import { type ExecFileException, execFile } from 'node:child_process';
import { join } from 'node:path';
import { Worker } from 'node:worker_threads';
import { root } from '../../../tools/runner/test-files.ts';
import type { PlanOverrides } from '../plan/draw-plan.ts';
import type { Mutant, SimulationCatch, SweepCatch, WholeCatch } from './mutant.ts';
import { installUrl, requireFits } from './patch.ts';

/** The input of a thread that tests a mutant. */
export interface SweepHunt {
  /** See `installUrl`. */
  readonly install: string;
  /** Seeds to try, from 1 on. */
  readonly seeds: number;
  /** The kinds of faults and their duration, or the part that is simulated instead of a whole cluster. */
  readonly overrides: Pick<PlanOverrides, 'faults' | 'endMs' | 'hasBadMember'> | 'queues' | 'conditions' | WholeCatch;
}

/** The first seed that broke a guarantee, if any did. */
export type SweepHuntResult = { readonly seed: number; readonly message: string } | undefined;

/** With the right faults, the first ten seeds catch nearly every mutant. */
const mostSeeds = 300;
const endMs = 6_000;
const overridesOf = {
  queues: 'queues',
  conditions: 'conditions',
  'bad member': { hasBadMember: true },
} as const;
/** A test file takes up to a minute. A mutant may make it hang, which counts as caught. */
const testTimeoutMs = 180_000;
const failedTest = /^ *not ok \d+ - (.*)$/m;
const maxOutputBytes = 16 * 1024 * 1024;

/**
 * Runs the code with a mutant. Returns what caught it, or undefined if it survived. Throws if one of its patches does
 * not fit the code.
 */
export async function hunt(mutant: Mutant, signal?: AbortSignal): Promise<string | undefined> {
  requireFits(mutant);
  const { patches, caughtBy } = mutant;
  const install = installUrl(patches);
  if ('test' in caughtBy) return huntByTest(install, caughtBy.test);
  const found = await huntBySweep({ install, ...sweepOf(caughtBy) }, signal);
  const where =
    'faults' in caughtBy ? `under ${caughtBy.faults.join(', ')}` : `in the simulation "${caughtBy.simulation}"`;
  return found && `seed ${found.seed} ${where}: ${found.message.split('\n')[0]}`;
}

function sweepOf(caughtBy: SweepCatch | SimulationCatch | WholeCatch): Omit<SweepHunt, 'install'> {
  if ('needs' in caughtBy) return { seeds: 300, overrides: caughtBy };
  const overrides = 'faults' in caughtBy ? { faults: caughtBy.faults, endMs } : overridesOf[caughtBy.simulation];
  return { seeds: mostSeeds, overrides };
}

function huntBySweep(workerData: SweepHunt, signal?: AbortSignal): Promise<SweepHuntResult> {
  return new Promise((resolve, reject) => {
    const worker = new Worker(new URL('./mutant-worker.ts', import.meta.url), { workerData });
    const end = (): void => void worker.terminate();
    signal?.addEventListener('abort', end, { once: true });
    worker.on('message', resolve);
    worker.on('error', reject);
    worker.on('exit', () => {
      signal?.removeEventListener('abort', end);
      reject(new Error('A thread that tested a mutant ended without a result.'));
    });
  });
}

/** In a separate process, because this one may need the code that the mutant breaks. */
async function huntByTest(install: string, file: string): Promise<string | undefined> {
  const { NODE_TEST_CONTEXT: _, ...env } = process.env;
  const args = ['--import', install, '--test-reporter=tap', join(root, file)];
  const options = { cwd: root, env, timeout: testTimeoutMs, maxBuffer: maxOutputBytes };
  const { error, stdout } = await new Promise<{ error: ExecFileException | null; stdout: string }>((resolve) => {
    const child = execFile(process.execPath, args, options, (thrown, output) =>
      resolve({ error: thrown, stdout: output }),
    );
    // The other tests would only take time.
    child.stdout?.on('data', (text: string) => failedTest.test(text) && child.kill());
  });
  // The first failure is the test itself; the suites around it follow.
  const [, failed] = failedTest.exec(stdout) ?? [];
  if (failed === undefined && error?.killed === true) return `${file} timed out`;
  if (error === null && /^# pass [1-9]/m.test(stdout)) return undefined;
  if (failed === undefined) throw new Error(`${file} ran no test:\n${stdout}`);
  return `${file}: ${failed}`;
}
