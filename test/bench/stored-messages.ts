import { cpSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { limits } from '@grapevine/shared/contracts/limits.ts';
import { NodeFamily } from '../e2e/node-process.ts';
import { freeBasePort } from '../fixtures/free-base-port.ts';
import type { Benchmark, Contender, Figure } from './harness.ts';
import { privateMegabytes } from './process-cost.ts';
import {
  costOf,
  costPerRequest,
  costUntilNow,
  fill,
  idleMs,
  inFolder,
  nodeCount,
  nothing,
  tenfold,
  withNodes,
} from './scale.ts';

const [many, few] = [10_000_000, 1_000_000];
const topics = 1_000;
/** Short, so that five copies of the history fit on most disks. */
const body = 'm'.repeat(32);
const nameOf = (count: number): string => `${count.toLocaleString('en-US')} messages`;
const figure = (what: string, unit: string, must: number): Figure => ({
  what,
  unit,
  better: 'lower',
  targets: [{ against: nameOf(few), must }],
});

/** What a long history costs. */
export const storedMessages: Benchmark = {
  name: 'scale',
  title: `a cluster of ${nodeCount} nodes with a long history`,
  figures: [
    figure('CPU time of a node until all have the same messages', 'ms', tenfold),
    figure('private memory of a node', 'MB', tenfold),
    figure('CPU time of all nodes per second when idle', 'ms', nothing),
    figure('CPU time of all nodes per page of messages', 'ms', nothing),
    figure('CPU time of all nodes per publish', 'ms', nothing),
  ],
  rounds: 3,
  prepare: () => inFolder(async (folder) => [await contender(many, folder), await contender(few, folder)]),
};

async function contender(count: number, folder: string): Promise<Contender> {
  // Checking stored data takes a fixed share of the time, however much there is.
  const environment = { GRAPEVINE_NODE__SCRUB__BYTES_PER_SECOND: '16384' };
  const family = await NodeFamily.create({
    dataDir: join(folder, `${count}`),
    basePort: await freeBasePort(nodeCount),
    environment,
  });
  await fill(family.folder(1), { messages: count, topics, body });
  // The messages are from a node that was replaced. So all five can start with them and need not copy them from each
  // other.
  rmSync(join(family.folder(1), 'origin.key'));
  for (let number = 2; number <= nodeCount; number++)
    cpSync(family.folder(1), family.folder(number), { recursive: true });
  const run = (): Promise<readonly number[]> =>
    withNodes(family, async (nodes) => {
      const started = costUntilNow(nodes);
      const idle = await costOf(nodes, () => delay(idleMs));
      const page = await costPerRequest(nodes, (api) =>
        api.raw(`/v1/topics/topic-7/messages?limit=${limits.pageSize}`),
      );
      const published = await costPerRequest(nodes, (api) =>
        api.publish({ messages: [{ topic: 'topic-7', body: 'm' }] }),
      );
      const megabytes = nodes.reduce((sum, { pid }) => sum + privateMegabytes(pid), 0) / nodeCount;
      return [started, megabytes, idle / idleMs, page, published];
    });
  return { name: nameOf(count), run };
}
