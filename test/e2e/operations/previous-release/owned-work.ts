/** Conditional publishes and jobs, whose owners change at each restart of a node. */
import assert from 'node:assert/strict';
import { setInterval as ticks } from 'node:timers/promises';
import type { Grapevine } from '@grapevine/client/connect.ts';
import { preferredOwner, slotOf } from '@grapevine/cluster-node/queues/core/ownership/slots.ts';
import { until } from '../../../fixtures/until.ts';
import { untilRootsEqual } from '../../node-api.ts';
import type { MixedCluster } from './mixed-cluster.ts';

const deadlineMs = 90_000;

export interface OwnedWork extends AsyncDisposable {
  /** Waits until a round that begins after this call has ended at every owner. Throws what a call has thrown. */
  untilNextRound(): Promise<void>;
  /** Stops. Asserts that counters are exact and names have their winners at every node, and that every job ran. */
  assertComplete(): Promise<void>;
}

/**
 * Uses topics and a group of each node, in a round every second: all `libraries` increase one counter, all of them
 * claim one name, and each adds a job. Each has a worker in every group.
 */
export async function startOwnedWork({ nodes }: MixedCluster, libraries: readonly Grapevine[]): Promise<OwnedWork> {
  const names = nodes.map(({ name }) => name);
  const owners = names.map((owner) => ({
    counter: nameOwnedBy(owner, names, 'counter'),
    claims: nameOwnedBy(owner, names, 'claims'),
    group: nameOwnedBy(owner, names, 'jobs'),
    rounds: 0,
    winners: [] as string[],
    jobs: new Set<string>(),
    ran: new Set<unknown>(),
  }));
  const errors: unknown[] = [];
  const onError = (error: unknown): void => void errors.push(error);
  const [rounding, working] = [new AbortController(), new AbortController()];

  const workers: Promise<void>[] = [];
  for (const { group, ran } of owners) {
    await libraries[0]?.queue(group).define({});
    const handle = ({ body }: { readonly body: unknown }): void => void ran.add(body);
    for (const library of libraries)
      workers.push(library.queue(group).work(handle, { signal: working.signal }).catch(onError));
  }
  const loops = owners.map(async (owner) => {
    const { counter, claims, group, winners, jobs } = owner;
    for await (const _ of ticks(1_000)) {
      if (rounding.signal.aborted) return;
      const take = async (library: Grapevine, i: number): Promise<void> => {
        await library.update<number>(counter, 'count', (old) => (old?.body ?? 0) + 1);
        const job = `job ${owner.rounds} of library ${i}`;
        await library.queue(group).add(job, { acks: 2 });
        jobs.add(job);
      };
      const [claimed] = await Promise.all([claim(libraries, claims, `name-${owner.rounds}`), ...libraries.map(take)]);
      winners.push(claimed);
      owner.rounds++;
    }
  });
  const running = Promise.all(loops.map((loop) => loop.catch(onError)));
  const stop = async (): Promise<void> => {
    rounding.abort();
    working.abort();
    await Promise.all([running, ...workers]);
  };

  return {
    async untilNextRound() {
      const due = owners.map(({ rounds }) => rounds + 2);
      const haveEnded = () => errors.length > 0 || owners.every(({ rounds }, i) => rounds >= (due[i] ?? 0));
      await until('every owner has served a round', haveEnded, deadlineMs);
      assert.deepEqual(errors, []);
    },
    async assertComplete() {
      rounding.abort();
      await running;
      await until('every job ran', () => owners.every(({ jobs, ran }) => jobs.isSubsetOf(ran)), deadlineMs);
      await stop();
      assert.deepEqual(errors, []);
      await untilRootsEqual(nodes, deadlineMs);
      for (const node of nodes) {
        for (const { counter, claims, rounds, winners } of owners) {
          const counts = (await node.topic(counter)).map(({ body }) => Number(body));
          const expected = Array.from({ length: rounds * libraries.length }, (_, i) => i + 1);
          assert.deepEqual(counts, expected, `${counter} at ${node.name}`);
          const claimed = (await node.topic(claims)).map(({ id }) => id);
          assert.deepEqual(claimed.toSorted(), winners.toSorted(), `${claims} at ${node.name}`);
        }
      }
    },
    [Symbol.asyncDispose]: stop,
  };
}

/** Lets all libraries claim `key` at once. Returns the id of the only claim that succeeds. */
async function claim(libraries: readonly Grapevine[], topic: string, key: string): Promise<string> {
  const results = await Promise.allSettled(
    libraries.map((library, i) => library.publishIf(topic, `library ${i}`, { key, newest: null })),
  );
  for (const result of results)
    if (result.status === 'rejected' && result.reason.code !== 'KEY_CHANGED') throw result.reason;
  const [id, ...others] = results.flatMap((result) => (result.status === 'fulfilled' ? result.value.id : []));
  assert.ok(id !== undefined && others.length === 0, `${key} in ${topic} has exactly one winner`);
  return id;
}

/** Returns a name for a topic or group that `owner` owns while all `voters` run. */
function nameOwnedBy(owner: string, voters: readonly string[], prefix: string): string {
  for (let i = 0; ; i++) if (preferredOwner(slotOf(`${prefix}-${i}`), voters) === owner) return `${prefix}-${i}`;
}
