import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import type { Given } from './plan.ts';
import type { WholeOutcome } from './seed-worker.ts';

export interface SeedSweep {
  readonly seeds: readonly number[];
  readonly given?: Given;
  /** Number of threads. */
  readonly jobs: number;
  /** Ends the sweep after the seeds that are running. */
  readonly signal?: AbortSignal;
  readonly onOutcome?: (outcome: WholeOutcome) => void;
}

/** Node keeps the parsers of open HTTP connections, and with them up to 30 MB of each run, until their thread ends. */
const seedsPerThread = 30;

/** Runs seeds on threads, because a run takes over the event loop and the reports of crashes. */
export async function sweepSeeds({ seeds, given = {}, jobs, signal, onOutcome }: SeedSweep): Promise<WholeOutcome[]> {
  const outcomes: WholeOutcome[] = [];
  const waiting = [...seeds];
  const hasWork = (): boolean => waiting.length > 0 && signal?.aborted !== true;
  const runThread = async (): Promise<void> => {
    await using worker = new Worker(new URL('./seed-worker.ts', import.meta.url), { workerData: given });
    for (let done = 0; done < seedsPerThread && hasWork(); done++) {
      worker.postMessage(waiting.shift());
      const [outcome] = (await once(worker, 'message')) as [WholeOutcome];
      outcomes.push(outcome);
      onOutcome?.(outcome);
    }
  };
  const work = async (): Promise<void> => {
    while (hasWork()) await runThread();
  };
  await Promise.all(Array.from({ length: jobs }, work));
  return outcomes;
}
