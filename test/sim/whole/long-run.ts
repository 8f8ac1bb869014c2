import process from 'node:process';
import { mock } from 'node:test';
import { queryObjects } from 'node:v8';
import type { ClusterClient } from '@grapevine/bff-core/cluster-client/cluster-client.ts';
import { configSchema } from '@grapevine/shared/config/schema.ts';
import { timeBreakersBy } from '../../fixtures/library-timers.ts';
import { SimProcess } from './machine/sim-process.ts';
import { service, World } from './world.ts';

/** The highest use of all nodes together during a part of the run, in bytes. */
export interface Use {
  readonly hours: number;
  readonly diskBytes: number;
  readonly archiveObjects: number;
  /** After a garbage collection, with the disks and the archive in memory. */
  readonly heapBytes: number;
}

const parts = 14;

/** Runs a cluster in which everything expires, with a steady trickle of calls. Throws if one of them fails. */
export async function runForHours(hours: number, nodes: number, report: (use: Use) => void): Promise<void> {
  const world = new World(1, { nodes, hasRetention: true, prunes: true, hasArchive: true, latencyMs: 0.2 });
  const { time, story, archive } = world;
  // This run is long enough for the usual pace.
  archive.expiryPauseMs = undefined;
  timeBreakersBy(new SimProcess({ name: 'breakers', clockAheadMs: 0 }, time), { mock });
  for (const node of world.nodes) {
    node.config = { ...node.config, node: { ...node.config.node, scrub: configSchema.parse({}).node.scrub } };
    node.start();
  }
  const play = async (): Promise<void> => {
    await time.sleep(30_000);
    for (let part = 1, round = 0; part <= parts; part++) {
      let [diskBytes, archiveObjects] = [0, 0];
      while (time.nowMs < (part / parts) * hours * 3_600_000) {
        await Promise.all([callOnce(world.operator, round++), time.sleep(60_000)]);
        diskBytes = Math.max(
          diskBytes,
          world.nodes.reduce((sum, { disk }) => sum + disk.usedBytes, 0),
        );
        archiveObjects = Math.max(archiveObjects, archive.stored.objects.size);
        if (story.broken.length > 0) throw new Error(story.tell());
        story.forget();
      }
      // Counting objects collects the garbage.
      queryObjects(World);
      const { heapUsed, arrayBuffers } = process.memoryUsage();
      report({ hours: (part / parts) * hours, diskBytes, archiveObjects, heapBytes: heapUsed + arrayBuffers });
    }
  };
  await time.until(play());
}

async function callOnce(bff: ClusterClient, round: number): Promise<void> {
  const [group, body] = ['short/jobs', `${round}`];
  const messages = [
    ...Array.from({ length: 10 }, (_, i) => ({ topic: 'short/a', body, idempotencyKey: `${round}/${i}` })),
    { topic: 'state/a', key: `k${round % 5}`, body },
    { topic: group, body, headers: { 'keep-result': 'true' } },
  ];
  const { results, token: consistency } = await bff.publish(service, { messages });
  await bff.erase(service, { ids: results.slice(0, 1).map(({ id }) => id), consistency });

  const lock = { topic: 'keys/a', key: `lock ${round}` };
  const take = (idempotencyKey: string) =>
    bff.publishIf(service, { message: { ...lock, body, idempotencyKey }, newest: null });
  const { result } = await take(`first ${round}`);
  await take(`second ${round}`).catch((error) => error.code === 'KEY_CHANGED' || Promise.reject(error));
  await bff.publishIf(service, { message: { ...lock, body: '', idempotencyKey: `end ${round}` }, newest: result.id });

  const { jobs } = await bff.call(service, 'lease', { group, count: 10, waitMs: 10_000 });
  const settlements = jobs.map(({ receipt }) => ({ receipt, outcome: 'done' as const, result: body }));
  await bff.call(service, 'settle', { group, settlements });
}
