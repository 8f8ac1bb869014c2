import process from 'node:process';
import { kindAmong } from '../acts/act-kind.ts';
import { type Failure, failureOf } from '../check/violation.ts';
import type { Plan } from '../plan/plan.ts';
import type { RunOutcome } from '../sweep/outcome.ts';
import { badMemberActs } from './acts/all-acts.ts';
import { awaitHealing } from './await-healing.ts';
import { BadMemberWorld } from './world.ts';

/** Runs real nodes through a plan, ends the faults, and checks that the cluster heals. */
export async function runWithBadMember({ settings, acts, endMs }: Plan): Promise<RunOutcome> {
  const world = new BadMemberWorld(settings);
  const { time, story, situations } = world;
  for (const act of acts) {
    time.after(act.atMs, () => {
      story.note('fault', JSON.stringify(act));
      kindAmong(badMemberActs, act).perform(world, act);
    });
  }
  let convergenceMs = 0;
  let failure: Failure | undefined;
  const onCrash = (error: unknown): void => story.crashed('some process', error);
  process.on('unhandledRejection', onCrash).on('uncaughtException', onCrash);
  try {
    await world.run(endMs);
    world.heal();
    convergenceMs = await awaitHealing(world);
  } catch (error) {
    failure = failureOf(error);
  }
  process.off('unhandledRejection', onCrash).off('uncaughtException', onCrash);
  if (world.hasFetched) situations.reached('body refetched');
  return {
    failure,
    situations: situations.counts(),
    traceHash: story.trace.digest(),
    simulatedMs: time.nowMs,
    convergenceMs,
    acknowledged: world.acknowledged,
    messages: undefined,
    datagrams: world.datagrams.sent,
  };
}
