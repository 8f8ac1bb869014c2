import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import type { WholeOutcome } from './seed-worker.ts';

export interface SeedSweep {
  readonly seeds: readonly number[];
  /** Number of threads. */
  readonly jobs: number;
  /** Ends the sweep after the seeds that are running. */
  readonly signal?: AbortSignal;
  readonly onOutcome?: (outcome: WholeOutcome) => void;
}

/** Runs seeds on threads, because a run takes over the event loop and the reports of crashes. */
export async function sweepSeeds({ seeds, jobs, signal, onOutcome }: SeedSweep): Promise<WholeOutcome[]> {
  const outcomes: WholeOutcome[] = [];
  const waiting = seeds.values();
  const work = async (): Promise<void> => {
    await using worker = new Worker(new URL('./seed-worker.ts', import.meta.url));
    for (const seed of waiting) {
      if (signal?.aborted === true) return;
      worker.postMessage(seed);
      const [outcome] = (await once(worker, 'message')) as [WholeOutcome];
      outcomes.push(outcome);
      onOutcome?.(outcome);
    }
  };
  await Promise.all(Array.from({ length: Math.min(jobs, seeds.length) }, work));
  return outcomes;
}
