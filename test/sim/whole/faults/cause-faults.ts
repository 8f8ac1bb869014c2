import { statusOf } from '../model/status.ts';
import type { Plan } from '../plan.ts';
import { service, type World } from '../world.ts';
import { allFaults } from './all-faults.ts';
import type { Fault } from './fault.ts';

/** `status` has to name a fault that has lasted this long while no other one has begun, in milliseconds. */
const reportedAfterMs = 15_000;

/** Causes three faults in a row, or two such rows at once. Resolves once all have ended. */
export async function causeFaults(world: World, { faults, isOneAtATime }: Plan): Promise<void> {
  const { random, time, story } = world;
  const kinds = faults.map((name) => allFaults[name]);
  const lanes = [kinds, kinds.filter((kind) => kind.isForSuspect !== true)].slice(0, isOneAtATime ? 1 : 2);
  const occur = async (kind: Fault): Promise<void> => {
    const isForAny = kind.isForSuspect !== true || (kind.isForSoleVoter === true && world.nodes.length === 2);
    const node = isForAny ? world.pick(world.nodes) : world.suspect;
    const isUnharmed = !(['lost disk', 'wrong rule', 'wrong clock'] as const).some((harm) => world.excuses.had(harm));
    const last = async (what: string): Promise<void> => {
      const ms = world.pick([500, 4_000, 20_000, 40_000]) * (0.5 + random.float());
      story.note('fault', what);
      await time.sleep(ms);
      if (kind.isReported === true && ms > reportedAfterMs && isOneAtATime) {
        await expectReport(world, node.name, what);
        const { voters } = node.config.node.queues;
        if (isUnharmed && (voters.length >= 3 || !voters.includes(node.name))) await expectOwners(world, what);
      }
      await world.stir();
      story.note('fault', `ends: ${what}`);
    };
    await world.stir();
    await kind.occur({ world, node, last, isAlone: isOneAtATime });
  };
  const runLane = async (lane: readonly Fault[]): Promise<void> => {
    for (let i = 0; i < 3 && lane.length > 0; i++) {
      await time.sleep(12_000 * random.float());
      await occur(world.pick(lane));
    }
  };
  await Promise.all(lanes.map(runLane));
}

async function expectReport(world: World, node: string, what: string): Promise<void> {
  const { problems } = await statusOf(world);
  const isNamed = problems.some((problem) => problem.includes(node) || problem === 'no node responds');
  world.story.expect(isNamed, 'status names every lasting fault', `${what}, and it says: ${problems.join('; ')}`);
}

/** One voter of three that fails or is unfit "hands its groups and topics to the others". */
export async function expectOwners(world: World, what: string): Promise<void> {
  for (let i = 0; i < 6; i++) {
    const key = `${world.time.nowMs}`;
    const request = { message: { topic: `probes/${i}`, key, body: 'x', idempotencyKey: key }, newest: null };
    const outcome = await world.call(`probe ${i}`, (bff) => bff.publishIf(service, request), [], world.operator);
    world.story.expect(
      outcome !== 'failed',
      'one voter stops no topic',
      `${what}, and probes/${i} fails`,
      `probe ${i}`,
    );
  }
}
