import { statusOf } from '../model/status.ts';
import type { World } from '../world.ts';
import * as diskFaults from './disk-faults.ts';
import type { Fault } from './fault.ts';
import * as networkFaults from './network-faults.ts';
import * as processFaults from './process-faults.ts';

const allFaults: readonly Fault[] = [diskFaults, networkFaults, processFaults].flatMap(Object.values<Fault>);
/** `status` has to name a fault that has lasted this long while no other one has begun, in milliseconds. */
const reportedAfterMs = 15_000;

/** Each run has its own kinds of faults, so that some get many of one kind. Up to two occur at the same time. */
export async function causeFaults(world: World, untilMs: number): Promise<void> {
  const { random, time, story } = world;
  const kinds = allFaults.filter(({ fewestNodes = 1 }) => world.nodes.length >= fewestNodes && random.float() < 0.3);
  const lanes = [kinds, kinds.filter((kind) => kind.isForSuspect !== true)].slice(0, 1 + random.below(2));
  const occur = async (kind: Fault): Promise<void> => {
    const node = kind.isForSuspect === true ? world.suspect : world.pick(world.nodes);
    const last = async (what: string): Promise<void> => {
      const ms = world.pick([500, 4_000, 12_000, 40_000]) * (0.5 + random.float());
      story.note('fault', what);
      await time.sleep(ms);
      if (kind.isReported === true && ms > reportedAfterMs && lanes.length === 1)
        await expectReport(world, node.name, what);
      story.note('fault', `ends: ${what}`);
    };
    await kind.occur({ world, node, last });
  };
  const runLane = async (lane: readonly Fault[]): Promise<void> => {
    while (time.nowMs < untilMs) {
      await time.sleep(10_000 * random.float());
      if (lane.length > 0) await occur(world.pick(lane));
    }
  };
  await Promise.all(lanes.map(runLane));
}

async function expectReport(world: World, node: string, what: string): Promise<void> {
  const { problems } = await statusOf(world);
  const isNamed = problems.some((problem) => problem.includes(node) || problem === 'no node responds');
  world.story.expect(isNamed, 'status names every lasting fault', `${what}, and it says: ${problems.join('; ')}`);
}
