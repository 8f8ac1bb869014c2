import process from 'node:process';
import { mock } from 'node:test';
import { timeBreakersBy } from '../../fixtures/breaker-timers.ts';
import type { Activity } from './callers/activity.ts';
import { firstScreens } from './callers/first-screens.ts';
import { jobs } from './callers/jobs.ts';
import { keys } from './callers/keys.ts';
import { locks } from './callers/locks.ts';
import { messages } from './callers/messages.ts';
import { revocations, schemas } from './callers/operators.ts';
import { ownWrites } from './callers/own-writes.ts';
import { subscribers } from './callers/subscribers.ts';
import { causeFaults } from './faults/all-faults.ts';
import { SimProcess } from './machine/sim-process.ts';
import { Ledger } from './model/ledger.ts';
import { statusOf } from './model/status.ts';
import type { Story } from './story.ts';
import { World } from './world.ts';

/** Faults begin during this time, in milliseconds. */
const faultsMs = 60_000;
/** Once all faults have ended, everything has to work again within this time. */
const healingMs = 150_000;

/** Runs real nodes with callers and faults that the seed chooses. The story says which promises were broken. */
export async function runSeed(seed: number): Promise<Story> {
  const world = new World(seed);
  const { story, time } = world;
  const onCrash = (error: unknown): void => story.crashed('some process', error);
  process.on('unhandledRejection', onCrash).on('uncaughtException', onCrash);
  timeBreakersBy(new SimProcess({ name: 'breakers', clockAheadMs: 0 }, time), { mock });
  story.note('fault', `seed ${seed}: ${JSON.stringify(world.setting)}, a BFF runs on ${world.suspect.name}`);
  await time.until(Promise.race([play(world), untilBroken(world)])).catch(onCrash);
  mock.restoreAll();
  process.off('unhandledRejection', onCrash).off('uncaughtException', onCrash);
  return story;
}

async function untilBroken({ story, time }: World): Promise<void> {
  while (story.broken.length === 0) await time.sleep(1_000);
}

async function play(world: World): Promise<void> {
  const { story, time } = world;
  for (const node of world.nodes) node.start();
  if (!(await comesToRest(world, []))) return;
  const ledger = new Ledger(world);
  const further = [subscribers, firstScreens, locks, ownWrites, revocations, schemas];
  const kinds = [messages, keys, jobs, ...further.filter(() => world.random.float() < 0.6)];
  const activities = kinds.map((start) => start(world, ledger));
  const running = Promise.all(activities.map((activity) => activity.run()));
  await Promise.race([causeFaults(world, time.nowMs + faultsMs), running]);
  story.note('fault', 'all faults have ended');
  world.isBusy = false;
  const hasEnded = await Promise.race([running.then(() => true), time.sleep(healingMs)]);
  story.expect(
    hasEnded === true,
    `everything works within ${healingMs / 1_000} s after the faults`,
    'a caller still waits',
  );
  if (!(await comesToRest(world, activities))) return;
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
    const { verdict } = await statusOf(world);
    return verdict === 'equal' ? undefined : `the replicas are ${verdict}`;
  };
  const deadlineMs = time.nowMs + healingMs;
  let left: string | undefined;
  do {
    await time.sleep(3_000);
    left = await unfinished();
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
