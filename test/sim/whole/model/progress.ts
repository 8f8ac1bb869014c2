/** "While most voters are healthy, no other node pauses jobs or conditional publishes for more than 15 s." */
import type { ClusterClient } from '@grapevine/bff-core/cluster-client/cluster-client.ts';
import { preferredOwner, slotOf } from '@grapevine/cluster-node/queues/core/ownership/slots.ts';
import { service, type World } from '../world.ts';

export const maxPauseMs = 15_000;
/** Time after a decision until the next one is asked for. More decisions would cost CPU time. */
const restMs = 4_000;
/** While one is outstanding, a further caller comes this often. */
const callerMs = 1_000;

/** Asks for one decision. Resolves with whether it was made. */
type Decide = (world: World, name: string, bff: ClusterClient) => Promise<boolean>;

/** Asks for decisions in a slot of each voter, until the world is no longer busy. */
export async function demandProgress(world: World): Promise<void> {
  const { voters } = world.suspect.config.node.queues;
  const names = Array.from({ length: 64 }, (_, i) => `progress/${i}`);
  // Faults also have to meet clusters that have never had an owner.
  await world.time.sleep(world.pick([0, 0, 30_000]) * world.random.float());
  const chosen = voters.flatMap((voter) => names.find((name) => preferredOwner(slotOf(name), voters) === voter) ?? []);
  await Promise.all(chosen.map((name) => keepDeciding(world, name, world.pick([takeKey, runJob]))));
}

/** At the end of a run, each voter has to decide at the first attempt. */
export async function expectOwners(world: World): Promise<void> {
  for (let i = 0; i < 6; i++) {
    const topic = `probes/${i}`;
    const isDecided = await takeKey(world, topic, world.operator);
    world.story.expect(isDecided, 'a cluster at rest decides', `${topic} fails`, topic);
  }
}

async function keepDeciding(world: World, name: string, decide: Decide): Promise<void> {
  const { time, health, story, edge } = world;
  let dueMs = time.nowMs;
  const ask = async (): Promise<void> => {
    if (await decide(world, name, edge)) dueMs = time.nowMs + restMs;
  };
  for (; world.isBusy; await time.sleep(callerMs)) {
    if (!health.hasMajority || !health.isHealthy('edge')) dueMs = time.nowMs + callerMs;
    if (time.nowMs > dueMs + maxPauseMs && (health.mayWait || health.hasOwnerOutOfReach(name))) dueMs = time.nowMs;
    const promise = `a healthy majority decides within ${maxPauseMs / 1_000} s`;
    story.expect(time.nowMs <= dueMs + maxPauseMs, promise, `${name} has paused`, `${name}:`);
    if (time.nowMs >= dueMs) ask().catch((error) => story.crashed('a caller', error));
  }
}

const takeKey: Decide = async (world, topic, bff) => {
  const key = `${topic} ${world.time.nowMs}`;
  // A message that fits into no datagram is pulled instead of pushed.
  const body = 'x'.repeat(world.pick([1, 1, 2_000]));
  const request = { message: { topic, key, body, idempotencyKey: key }, newest: null };
  return (await world.call(`take a key of ${topic}`, () => bff.publishIf(service, request), [], bff)) !== 'failed';
};

const runJob: Decide = async (world, group, bff) => {
  const messages = [{ topic: group, body: 'x', idempotencyKey: `${group} ${world.time.nowMs}` }];
  const work = async (): Promise<boolean> => {
    const { jobs } = await bff.call(service, 'lease', { group, count: 10, waitMs: callerMs });
    if (jobs.length === 0) return false;
    const settlements = jobs.map(({ receipt }) => ({ outcome: 'done', receipt }) as const);
    const { results } = await bff.call(service, 'settle', { group, settlements });
    return results.includes('settled');
  };
  const [added, outcome] = await Promise.all([
    world.call(`add a job to ${group}`, () => bff.publish(service, { messages }), [], bff),
    world.call(`run a job of ${group}`, work, [], bff),
  ]);
  if (outcome === false && added !== 'failed') await replaceStrandedJob(world, group, bff, added.results[0]?.origin);
  return outcome === true;
};

/** A new job that only a faulty node has "waits for that node". So the next caller gets one from a healthy node. */
async function replaceStrandedJob(world: World, group: string, bff: ClusterClient, origin = ''): Promise<void> {
  const healthy = world.nodes.filter(({ name }) => world.health.isHealthy(name));
  const [node] = healthy;
  if (node === undefined || healthy.some(({ origins }) => origins.has(origin))) return;
  const request = { messages: [{ topic: group, body: 'x' }] };
  await world.call(`add a job to ${group}`, () => bff.callAt(service, node.name, 'publish', request), [], bff);
}
