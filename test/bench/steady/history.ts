/** What a node costs after a history of which little is retained, and after ten times that history. */
import assert from 'node:assert/strict';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import type { Grapevine } from '@grapevine/client/connect.ts';
import { z } from 'zod';
import { request } from '../../e2e/clients.ts';
import { spawnGrapevine } from '../../e2e/command.ts';
import { cpuMicroseconds, endedChildrenCpuMicroseconds, privateMegabytes } from '../process-cost.ts';
import { RunningCluster, type Setting } from './running-cluster.ts';

const retention = [
  { topics: 'kept/*' },
  { topics: 'carts', keep: 'newest-per-key', maxAgeSeconds: 2 },
  // A job that expires before its worker has it would become a dead letter.
  { topics: '*', maxAgeSeconds: 10 },
];
const body = 'x'.repeat(256);
const idleMs = 10_000;

const syncSchema = z.object({ token: z.string(), more: z.boolean() });

/**
 * Returns the bytes that stay for each operation, the requests of a first sync, and how many times database, memory,
 * idling, joining and `fsck` have grown.
 */
export async function growthWithHistory(base: Setting, operations: number): Promise<number[]> {
  const pruning = base.checkout === undefined ? { GRAPEVINE_NODE__PRUNE_AFTER_SECONDS: 2 } : {};
  const options = { GRAPEVINE_NODE__RETENTION: retention, ...pruning };
  // Both histories retain the same number of messages: one in a thousand of the longer one.
  const costsOf = (times: number) =>
    costsAfter({ ...base, dataDir: join(base.dataDir, `${times}`), options }, times * operations, times * 100);
  const [short, long] = [await costsOf(1), await costsOf(10)];
  const growing = ['bytes', 'memory', 'idle', 'joining', 'fsck'] as const;
  const left = (long.bytes - short.bytes) / (9 * operations);
  return [left, long.requests, ...growing.map((cost) => long[cost] / short[cost])];
}

async function costsAfter(setting: Setting, operations: number, keptEvery: number) {
  const { bytes, requests } = await writeHistory(setting, operations, keptEvery);
  const fsck = await fsckMicroseconds(setting);
  await rm(join(setting.dataDir, 'node-3'), { recursive: true });
  await using running = await RunningCluster.start(setting);
  const joining = cpuMicroseconds((await running.cluster.process('node-3')).pid);
  const { pid } = await running.cluster.process('node-1');
  const before = cpuMicroseconds(pid);
  await pause(idleMs);
  return { bytes, requests, fsck, joining, idle: cpuMicroseconds(pid) - before, memory: privateMegabytes(pid) };
}

async function writeHistory(setting: Setting, operations: number, keptEvery: number) {
  await using running = await RunningCluster.start(setting);
  const { client } = running;
  const stop = new AbortController();
  await client.queue('jobs').define({});
  const working = client.queue('jobs').work(() => 'done', { signal: stop.signal });
  for (let number = 0; number < operations; number++) {
    await (number % keptEvery === 0 ? client.publish('kept/contracts', body) : operate(client, number));
  }
  stop.abort();
  await working;
  const bytes = await running.settledBytes();
  await client.publish('kept/inbox', 'the only message');
  return { bytes, requests: await syncRequests(running, 'kept/inbox') };
}

/** Of a thousand operations, 10 erase a message, 100 set or delete a key, and 100 are jobs. */
async function operate(client: Grapevine, number: number): Promise<void> {
  if (number % 100 === 1) await client.erase((await client.publish('events', body)).id);
  else if (number % 20 === 2) await client.publish('carts', body, { key: `cart-${number}` });
  else if (number % 20 === 12) await client.publish('carts', '', { key: `cart-${number - 10}` });
  else if (number % 10 === 3) await (await client.queue('jobs').add(body)).result();
  else await client.publish('events', body);
}

async function syncRequests({ cluster }: RunningCluster, topic: string): Promise<number> {
  for (let [requests, since] = [1, '']; ; requests++) {
    const url = `${cluster.gateway}/mobile/v1/sync?topics=${topic}${since}`;
    const { token, more } = syncSchema.parse((await request(url, { token: cluster.tokens.operator })).body);
    if (!more) return requests;
    since = `&since=${token}`;
  }
}

async function fsckMicroseconds({ dataDir, checkout }: Setting): Promise<number> {
  const before = endedChildrenCpuMicroseconds();
  const { child, ended } = spawnGrapevine(['fsck', join(dataDir, 'node-1')], {}, checkout);
  child.stdout.resume();
  child.stderr.resume();
  assert.equal(await ended, 0, 'fsck found problems');
  return endedChildrenCpuMicroseconds() - before;
}
