/** A thread that loads the mutated code, runs seeds until one breaks a guarantee, and posts that seed. */

import { parentPort, workerData } from 'node:worker_threads';
import type { PlanOverrides } from '../plan/draw-plan.ts';
import type { SweepHunt, SweepHuntResult } from './hunt.ts';
import type { WholeCatch } from './mutant.ts';

const { install, seeds, overrides } = workerData as SweepHunt;
// The simulator's modules must be loaded after the hooks.
await import(install);

async function hunt(findFailure: (seed: number) => Promise<string | undefined>): Promise<SweepHuntResult> {
  for (let seed = 1; seed <= seeds; seed++) {
    const message = await findFailure(seed);
    if (message !== undefined) return { seed, message };
  }
  return undefined;
}

async function inCluster(settings: PlanOverrides): Promise<SweepHuntResult> {
  const { outcomeOf } = await import('../sweep/outcome.ts');
  const { drawPlan } = await import('../plan/draw-plan.ts');
  return hunt(async (seed) => (await outcomeOf(drawPlan(seed, settings))).failure?.message);
}

async function inQueues(part: 'queues' | 'conditions'): Promise<SweepHuntResult> {
  const { runQueues } = await import('../queues/run-queues.ts');
  const { runConditions } = await import('../queues/conditions/run-conditions.ts');
  return hunt(async (seed) => {
    const { error } = part === 'queues' ? runQueues(seed) : runConditions(seed);
    return error === undefined ? undefined : String(error);
  });
}

async function inWholeNodes({ needs }: WholeCatch): Promise<SweepHuntResult> {
  const { runSeed } = await import('../whole/run-seed.ts');
  const { drawPlan } = await import('../whole/plan.ts');
  return hunt(async (seed) => {
    const { callers, faults } = drawPlan(seed);
    if (!needs.every((names) => [...callers, ...faults].some((name) => names.includes(name)))) return undefined;
    const [first] = (await runSeed(seed)).broken;
    return first && `${first.promise}: ${first.found}`;
  });
}

if (typeof overrides === 'string') parentPort?.postMessage(await inQueues(overrides));
else parentPort?.postMessage(await ('needs' in overrides ? inWholeNodes(overrides) : inCluster(overrides)));
