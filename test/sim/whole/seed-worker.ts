/** A thread of a sweep: receives seeds, one at a time, and posts the outcome of each. */
import { parentPort, workerData } from 'node:worker_threads';
import { drawPlan, type Given } from './plan.ts';
import { runSeed } from './run-seed.ts';

export interface WholeOutcome {
  readonly seed: number;
  readonly trace: string;
  /** The first broken promise, with its story; undefined if there is none. */
  readonly failure: string | undefined;
}

parentPort?.on('message', async (seed: number) => {
  const story = await runSeed(seed, drawPlan(seed, workerData as Given));
  const failure = story.broken.length > 0 ? story.tell() : undefined;
  parentPort?.postMessage({ seed, trace: story.trace.digest(), failure } satisfies WholeOutcome);
});
