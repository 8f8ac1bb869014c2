import { statusOf } from '../model/status.ts';
import type { Plan } from '../plan.ts';
import type { World } from '../world.ts';
import { allFaults } from './all-faults.ts';
import type { Fault } from './fault.ts';
import { strikeAtPublish } from './strike.ts';

/** `status` has to name a fault that has lasted this long while no other one has begun, in milliseconds. */
const reportedAfterMs = 15_000;

/** The share of faults that wait for a publish, and befall the node that stores it. */
const strikingShare = 0.5;

/** Causes three faults in a row, or two such rows at once, and then the interruptions. Resolves once all have ended. */
export async function causeFaults(world: World, { faults, isOneAtATime, interruptions }: Plan): Promise<void> {
  const { random, time, story } = world;
  const kinds = faults.map((name) => allFaults[name]);
  const lanes = [kinds, kinds.filter((kind) => kind.isForSuspect !== true)].slice(0, isOneAtATime ? 1 : 2);
  const occur = async (kind: Fault, strikes: boolean): Promise<void> => {
    const isForAny = kind.isForSuspect !== true || (kind.isForSoleVoter === true && world.nodes.length === 2);
    const candidates = isForAny ? world.nodes : [world.suspect];
    await world.stir();
    const struck = strikes ? await strikeAtPublish(world, candidates) : undefined;
    const node = struck ?? world.pick(candidates);
    const last = async (what: string, isReported = kind.isReported, leastMs = 0): Promise<void> => {
      const ms = Math.max(leastMs, drawDurationMs(world));
      story.note('fault', what);
      await time.sleep(ms);
      // Only the plan of hosts, which is not simulated, names a node that is forgotten and is no voter.
      const isForgotten =
        ms > node.config.node.gossip.forgetAfterMs && !node.config.node.queues.voters.includes(node.name);
      if (isReported === true && ms > reportedAfterMs && isOneAtATime && !isForgotten) {
        await expectReport(world, node.name, what);
      }
      await world.stir();
      story.note('fault', `ends: ${what}`);
    };
    using _affliction = world.health.afflict([node.name]);
    await kind.occur({ world, node, last, isAlone: isOneAtATime });
  };
  const runLane = async (lane: readonly Fault[]): Promise<void> => {
    for (let i = 0; i < 3 && lane.length > 0; i++) {
      await time.sleep(12_000 * random.float());
      await occur(world.pick(lane), random.float() < strikingShare);
    }
  };
  await Promise.all(lanes.map(runLane));
  for (const name of interruptions) {
    await time.sleep(12_000 * random.float());
    await occur(allFaults[name], true);
  }
}

/** A few faults outlast the timeouts of a minute, and very few the longest ones, because they take much CPU time. */
function drawDurationMs(world: World): number {
  const chance = world.random.float();
  if (chance < 0.002) return 12 * 60_000;
  const usualMs = chance < 0.04 ? 120_000 : world.pick([500, 4_000, 20_000, 40_000]);
  return usualMs * (0.5 + world.random.float());
}

async function expectReport(world: World, node: string, what: string): Promise<void> {
  const { problems } = await statusOf(world);
  const isNamed = problems.some((problem) => problem.includes(node) || problem === 'no node responds');
  world.story.expect(isNamed, 'status names every lasting fault', `${what}, and it says: ${problems.join('; ')}`);
}
