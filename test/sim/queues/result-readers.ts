import type { SimGroup } from './queue-workers.ts';
import type { QueueWorld } from './queue-world.ts';
import { isJobOf } from './result-checker.ts';

/** The newest jobs of a group are read most: theirs are the results that an owner may lose. */
const recentJobs = 8;

/** Asks nodes for the states of jobs, again and again. Nodes that have lost a group without knowing it are asked too. */
export function readOften(world: QueueWorld, group: SimGroup): void {
  const { random, nodes, results } = world;
  world.schedule(random.float() * 60, () => {
    const all = results.jobs.filter(({ message }) => isJobOf(group, message));
    const from = random.below(2) === 0 ? random.below(all.length + 1) : Math.max(0, all.length - recentJobs);
    for (const node of nodes) {
      const jobs = all.slice(from, from + recentJobs).filter(({ place }) => node.disk.size(place.origin) > place.seq);
      const { disk } = node;
      const wereErased = jobs.map(({ place }) => disk.isErased(place));
      if (node.queues?.inFlight(group.name) === undefined) continue;
      const queries = jobs.map(({ place }) => ({ ...place, keepsResult: true }));
      world.workers.ask(group, node, { type: 'read-jobs', jobs: queries }, (response) => {
        if (response?.type !== 'jobs' || node.disk !== disk) return;
        for (const [i, job] of jobs.entries()) {
          const state = response.states[i];
          if (state !== undefined) results.read(node, job, state, wereErased[i] === true);
        }
      });
    }
    readOften(world, group);
  });
}

/** Erases a job now and then, which may be waiting, running or settled. Nodes that lack it get it from others in either form. */
export function eraseOften(world: QueueWorld, group: SimGroup): void {
  const { random, nodes, results } = world;
  world.schedule(random.float() * 1_000, () => {
    if (world.isCalm) return;
    const job = results.jobs.filter(({ message }) => isJobOf(group, message)).at(-1 - random.below(2));
    if (job !== undefined) {
      job.isErased = true;
      world.checker.erased(job.place);
      for (const { disk } of nodes) if (disk.size(job.place.origin) > job.place.seq) disk.eraseAt(job.place);
    }
    eraseOften(world, group);
  });
}
