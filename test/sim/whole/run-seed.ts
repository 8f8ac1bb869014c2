import process from 'node:process';
import { mock } from 'node:test';
import { timeBreakersBy } from '../../fixtures/library-timers.ts';
import type { Activity } from './callers/activity.ts';
import { allCallers } from './callers/all-callers.ts';
import { allFaults } from './faults/all-faults.ts';
import { causeFaults } from './faults/cause-faults.ts';
import { LateAttempts } from './faults/late-attempts.ts';
import { followAdvice } from './faults/operator.ts';
import { SimProcess } from './machine/sim-process.ts';
import { Ledger } from './model/ledger.ts';
import { demandProgress, expectOwners } from './model/progress.ts';
import { statusOf } from './model/status.ts';
import { checkTopic, checkUnread, overdueMessage } from './model/whole-topics.ts';
import { drawPlan, type Plan } from './plan.ts';
import type { Story } from './story.ts';
import { World } from './world.ts';

/** Once all faults have ended, everything has to work again within this time. */
const healingMs = 150_000;

/** Runs real nodes with callers and faults that the seed chooses. The story says which promises were broken. */
export async function runSeed(seed: number, plan = drawPlan(seed)): Promise<Story> {
  const world = new World(seed, plan);
  world.watchesPorts = plan.faults.includes('troubledPort');
  const { story, time } = world;
  const onCrash = (error: unknown): void => story.crashed('some process', error);
  process.on('unhandledRejection', onCrash).on('uncaughtException', onCrash);
  timeBreakersBy(new SimProcess({ name: 'breakers', clockAheadMs: 0 }, time), { mock });
  const late = new LateAttempts(world, seed, mock);
  story.note('fault', `seed ${seed}: ${JSON.stringify(plan)}, a BFF runs on ${world.suspect.name}`);
  await time.until(Promise.race([play(world, plan, late), untilBroken(world)])).catch(onCrash);
  // Unlike `restoreAll`, this also frees the recorded calls, and with them the whole run.
  mock.reset();
  process.off('unhandledRejection', onCrash).off('uncaughtException', onCrash);
  return story;
}

async function untilBroken({ story, time }: World): Promise<void> {
  while (story.broken.length === 0) await time.sleep(1_000);
}

async function play(world: World, plan: Plan, late: LateAttempts): Promise<void> {
  const { story, time } = world;
  for (const node of world.nodes) node.start();
  if (!(await comesToRest(world, []))) return;
  const ledger = new Ledger(world);
  const activities = plan.callers.map((name) => allCallers[name](world, ledger));
  const mayDecide = plan.faults.every((name) => allFaults[name].onlyWith?.includes('keys') ?? true);
  if (mayDecide) activities.push({ run: () => demandProgress(world) });
  const running = Promise.all(activities.map((activity) => activity.run()));
  await Promise.race([causeFaults(world, plan), running]);
  story.note('fault', 'all faults have ended');
  await time.sleep(2_000);
  world.endCalls();
  const hasEnded = await Promise.race([running.then(() => true), time.sleep(healingMs)]);
  story.expect(
    hasEnded === true,
    `everything works within ${healingMs / 1_000} s after the faults`,
    'a caller still waits',
  );
  await late.end();
  if (!(await comesToRest(world, activities))) return;
  for (const topic of ledger.topics) await checkTopic(world, ledger, topic);
  await checkUnread(world);
  await expectOwners(world);
  for (const activity of activities) await activity.check?.();
}

/** Waits until `status` has nothing to say, and the callers have all that they wait for. */
async function comesToRest(world: World, activities: readonly Activity[]): Promise<boolean> {
  const { story, time } = world;
  const unfinished = async (): Promise<string | undefined> => {
    const { problems } = await statusOf(world);
    if (problems.length > 0) return `status says: ${problems.join('; ')}`;
    for (const activity of activities) {
      const left = await activity.unfinished?.();
      if (left !== undefined) return left;
    }
    const overdue = await overdueMessage(world);
    if (overdue !== undefined) return overdue;
    const { verdict } = await statusOf(world);
    return verdict === 'equal' ? undefined : `the replicas are ${verdict}`;
  };
  const deadlineMs = time.nowMs + healingMs;
  let left: string | undefined;
  do {
    await time.sleep(3_000);
    left = await unfinished();
    await followAdvice(world, left ?? '');
  } while (left !== undefined && time.nowMs < deadlineMs);
  const about = /m\d+\.|\S+:[xy]\b/.exec(left ?? '') ?? [];
  story.expect(
    left === undefined,
    `everything works within ${healingMs / 1_000} s after the faults`,
    `${left}`,
    ...about,
  );
  return left === undefined;
}
