/** "Load never changes a result": a run without any fault, in which one caller wants more than the nodes can do. */
import { mock } from 'node:test';
import { slotOf } from '@grapevine/cluster-node/queues/core/ownership/slots.ts';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { timeBreakersBy } from '../../../fixtures/library-timers.ts';
import { becomes } from '../faults/waiting.ts';
import { SimProcess } from '../machine/sim-process.ts';
import { statusOf } from '../model/status.ts';
import { readAll } from '../model/whole-topics.ts';
import type { Story } from '../story.ts';
import { World } from '../world.ts';
import { type GreedyCall, type GreedyName, greedyCalls, greedyTopics } from './greedy-callers.ts';
import { ModestCaller, modestKeys, orderedGroup } from './modest-caller.ts';

/** Longer than every timeout by which BFFs and voters judge a node. */
const burstMs = 12_000;

/** The seed chooses the size of the cluster, its speed and the greedy caller's rate. */
export async function runLoad(seed: number, greedy: GreedyName): Promise<Story> {
  const random = new SeededRandom(2 ** 31 + seed);
  const plan = {
    nodes: [1, 2, 3, 3, 3, 5][random.below(6)] ?? 3,
    latencyMs: [0.2, 3, 30][random.below(3)] ?? 0.2,
    // A node stores 30 to 120 messages of 4 KB per second, and is offered 1.25 to 10 times as many.
    cpuMsPerKib: 1 + 3 * random.float(),
    callsPerSecond: 150 + random.below(150),
  };
  const world = new World(seed, { ...plan, hasRetention: false, prunes: false, hasArchive: false });
  const { story, time } = world;
  story.note('fault', `seed ${seed}, ${greedy}: ${JSON.stringify(plan)}`);
  for (const node of world.nodes) node.cpuMsPerKib = plan.cpuMsPerKib;
  timeBreakersBy(new SimProcess({ name: 'breakers', clockAheadMs: 0 }, time), { mock });
  try {
    await time.until(play(world, greedy, plan.callsPerSecond));
  } finally {
    mock.reset();
  }
  return story;
}

async function play(world: World, greedy: GreedyName, callsPerSecond: number): Promise<void> {
  const { story, time, nodes } = world;
  for (const node of nodes) node.start();
  await becomes(world, () => nodes.every(({ isReady }) => isReady));
  await time.sleep(3_000);
  const modest = new ModestCaller(world);
  const running = modest.run();
  await time.sleep(3_000);
  await burst(world, greedy, callsPerSecond);
  world.endCalls();
  await running;
  await becomes(world, () => modest.delivered.length >= modest.added);
  while ((await statusOf(world)).verdict !== 'equal') await time.sleep(3_000);

  const { delivered, added } = modest;
  const isInOrder = delivered.length === added && delivered.every((number, i) => number === i);
  story.expect(isInOrder, 'ordered jobs run once, and in order', `${added} were added: ${delivered.join(' ')}`);
  for (const topic of [orderedGroup, ...greedyTopics]) await expectOneOrigin(world, topic);
  for (const group of [orderedGroup, modestKeys, ...(greedy === 'takesKeys' ? [greedyTopics[0]] : [])]) {
    expectFirstOwner(world, group);
  }
}

/** Resolves when all calls have ended. */
async function burst(world: World, greedy: GreedyName, callsPerSecond: number): Promise<void> {
  const { time, random } = world;
  const call: GreedyCall = greedyCalls[greedy];
  const calls: Promise<unknown>[] = [];
  for (const endMs = time.nowMs + burstMs; time.nowMs < endMs;) {
    const number = calls.length;
    calls.push(world.call(`${greedy} ${number}`, (bff) => call(bff, number, world), ['RATE_LIMITED']));
    await time.sleep((2_000 / callsPerSecond) * random.float());
  }
  await Promise.all(calls);
}

/** Only publishes at two nodes can be stored twice, or overtake each other. */
async function expectOneOrigin(world: World, topic: string): Promise<void> {
  const origins = new Set((await readAll(world, world.suspect.name, 'readPage', topic)).map(({ origin }) => origin));
  world.story.expect(origins.size <= 1, 'publishes stay at one node', `${origins.size} nodes have accepted ${topic}`);
}

function expectFirstOwner({ nodes: [node], story }: World, group: string): void {
  const epoch = node?.running?.queues?.driver.queues.known.board.highest(slotOf(group))?.epoch;
  story.expect(epoch === 1, 'no slot is handed over', `${group} has had ${epoch} owners`);
}
