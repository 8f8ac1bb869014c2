import { cutOff } from './queue-faults.ts';
import type { QueueNode } from './queue-node.ts';
import type { SimGroup } from './queue-workers.ts';
import type { QueueWorld } from './queue-world.ts';
import { isJobOf, type Tracked } from './result-checker.ts';

/** The newest jobs of a group are read most: theirs are the results that an owner may lose. */
const recentJobs = 8;

/** Asks for the states of jobs, again and again. */
export function readOften(world: QueueWorld, group: SimGroup): void {
  const { random, results } = world;
  world.schedule(random.float() * 100, () => {
    const all = results.jobs.filter(({ message }) => isJobOf(group, message));
    const from = random.below(2) === 0 ? random.below(all.length + 1) : Math.max(0, all.length - recentJobs);
    read(world, group, all.slice(from, from + recentJobs));
    readOften(world, group);
  });
}

/**
 * An owner is cut off as it writes a result, and so is its successor as it writes another one for the same job. The
 * first returns before the second. Readers ask for that job all the time.
 */
export function loseOwnersAtResult(world: QueueWorld, group: SimGroup): void {
  let first: { readonly node: QueueNode; readonly job: Tracked } | undefined;
  const readAgain = (job: Tracked): void => {
    read(world, group, [job]);
    world.schedule(50, () => readAgain(job));
  };
  const lose = (node: QueueNode, job: Tracked): void => {
    if (world.isCalm || world.nowMs() < 1_000 || !isJobOf(group, job.message)) return;
    if (first === undefined) {
      first = { node, job };
      cutOff(world, [node], 2_000);
      readAgain(job);
    } else if (job === first.job && node !== first.node) {
      world.results.onResult.delete(lose);
      cutOff(world, [node], 4_000);
    }
  };
  world.results.onResult.add(lose);
}

/** Asks each node that considers itself the owner, also one that has lost the group without knowing it. */
function read(world: QueueWorld, group: SimGroup, wanted: readonly Tracked[]): void {
  for (const node of world.nodes) {
    if (node.queues?.inFlight(group.name) === undefined) continue;
    const { disk } = node;
    const jobs = wanted.filter(({ position }) => disk.size(position.origin) > position.seq);
    const wereErased = jobs.map(({ position }) => disk.isErased(position));
    const queries = jobs.map(({ position }) => ({ ...position, keepsResult: true }));
    world.workers.ask(group, node, { type: 'read-jobs', jobs: queries }, (response) => {
      if (response?.type !== 'jobs' || node.disk !== disk) return;
      for (const [i, job] of jobs.entries()) {
        const state = response.states[i];
        if (state !== undefined) world.results.read(node, job, state, wereErased[i] === true);
      }
    });
  }
}

/**
 * Erases a job now and then, which may be waiting, running or settled. Nodes that lack it get it from others in either
 * form.
 */
export function eraseOften(world: QueueWorld, group: SimGroup): void {
  const { random, nodes, results } = world;
  world.schedule(random.float() * 1_000, () => {
    if (world.isCalm) return;
    const job = results.jobs.filter(({ message }) => isJobOf(group, message)).at(-1 - random.below(2));
    if (job !== undefined) {
      job.isErased = true;
      world.checker.erased(job.position);
      for (const { disk } of nodes) if (disk.size(job.position.origin) > job.position.seq) disk.eraseAt(job.position);
    }
    eraseOften(world, group);
  });
}
