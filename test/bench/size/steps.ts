/** Everything whose work grows with the store, one after another on one store. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { promisify } from 'node:util';
import { documents } from '../../../bff-web/console/src/api/documents.ts';
import { request } from '../../e2e/clients.ts';
import { Cluster } from '../../e2e/cluster.ts';
import { grapevineWithin } from '../../e2e/command.ts';
import { type NodeApi, nodeApis, untilRootsEqual } from '../../e2e/node-api.ts';
import { freeBasePort } from '../../fixtures/free-base-port.ts';
import { until } from '../../fixtures/until.ts';
import { withoutRateLimits } from '../publish-path/default-cluster.ts';
import { fill } from './fill.ts';

export const stepNames = [
  'publishing',
  'start',
  '`status`',
  'the console',
  '`audit`',
  '`repair`',
  '`erase --author`',
  'backup',
  'restore and start',
  'a new node’s copy',
  '`fsck`',
  '`compact`',
  '`fsck --rebuild`',
  'first start without parity',
  'retention that erases all',
] as const;
export type StepName = (typeof stepNames)[number];
export type Measure = (name: StepName, step: () => Promise<unknown>) => Promise<void>;

/** Deadline of a step, in milliseconds: enough for millions of messages on a busy machine. */
const stepMs = 4 * 3_600_000;

export async function runSteps(directory: string, messages: number, measure: Measure): Promise<void> {
  const dataDir = join(directory, 'data');
  const nodeDir = join(dataDir, 'node-1');
  await withCluster(dataDir, (cluster) => measure('publishing', () => fill(firstNode(cluster), messages)));
  await measure('start', () => withCluster(dataDir));
  await withCluster(dataDir, (cluster) => runOnRunningNode(cluster, measure));
  await runOnCopy(nodeDir, join(directory, 'copies'), measure);
  await measure('`fsck`', () => run('fsck', nodeDir));
  await measure('`compact`', () => run('compact', nodeDir));
  await measure('`fsck --rebuild`', () => run('fsck', '--rebuild', nodeDir));
  // A rebuilt database has no parity, like one of release 0.6.0.
  await measure('first start without parity', () => withCluster(dataDir));
  const environment = { GRAPEVINE_NODE__RETENTION: JSON.stringify([{ topics: 'rooms/*', maxAgeSeconds: 1 }]) };
  await measure('retention that erases all', () =>
    withCluster(dataDir, (cluster) => untilExpired(firstNode(cluster), messages), { environment }),
  );
}

async function runOnRunningNode(cluster: Cluster, measure: Measure): Promise<void> {
  const target = ['--data-dir', cluster.dataDir];
  await measure('`status`', () => run('status', ...target));
  await measure('the console', () => openConsole(cluster));
  await measure('`audit`', () => run('audit', '--state', join(cluster.dataDir, 'audit.json'), ...target));
  await measure('`repair`', () => run('repair', 'node-1', '--yes', ...target));
  await run('publish', 'notes', 'to be erased', ...target);
  const [{ author } = assert.fail('the message to erase is missing')] = await firstNode(cluster).topic('notes');
  await measure('`erase --author`', () => run('erase', '--author', author, '--yes', ...target));
}

/** The new node joins a restored copy, so that the other steps have one node only. */
async function runOnCopy(nodeDir: string, directory: string, measure: Measure): Promise<void> {
  const copy = (from: string, to: string) => promisify(execFile)('cp', ['-a', from, to]);
  const backup = join(directory, 'backup');
  const dataDir = join(directory, 'restored');
  await mkdir(dataDir, { recursive: true });
  await measure('backup', () => copy(nodeDir, backup));
  await measure('restore and start', async () => {
    await copy(backup, join(dataDir, 'node-1'));
    await withCluster(dataDir);
  });
  await rm(backup, { recursive: true });
  await measure('a new node’s copy', () =>
    withCluster(dataDir, (cluster) => untilRootsEqual(nodeApis(cluster), stepMs), { nodes: 2 }),
  );
  await rm(directory, { recursive: true });
}

/** Runs all services in one process, as `serve` does. */
async function withCluster(
  dataDir: string,
  use?: (cluster: Cluster) => Promise<unknown>,
  { nodes = 1, environment = {} } = {},
): Promise<void> {
  const options = { dataDir, nodes, single: true, environment: { ...withoutRateLimits, ...environment } };
  const cluster = new Cluster({ ...options, basePort: await freeBasePort(nodes) });
  try {
    let hasEnded = false;
    void cluster.ended.then(() => {
      hasEnded = true;
    });
    // A large store may need longer than `ready` waits.
    await until('the start', () => hasEnded || cluster.events.some(({ event }) => event === 'ready'), stepMs);
    await cluster.ready();
    await use?.(cluster);
  } finally {
    await cluster.stop();
  }
}

function firstNode(cluster: Cluster): NodeApi {
  return nodeApis(cluster)[0] ?? assert.fail('the cluster has no node');
}

async function run(...args: readonly string[]): Promise<void> {
  const { ending, stdout, stderr } = await grapevineWithin(stepMs, ...args);
  assert.equal(ending, 0, `grapevine ${args.join(' ')}: ${stdout} ${stderr}`);
}

/** Sends those queries of the console that read the store. */
async function openConsole({ gateway, tokens }: Cluster): Promise<void> {
  for (const query of [documents.topics, documents.space, documents.figures]) {
    const { status, body } = await request(`${gateway}/web/graphql`, { json: { query }, token: tokens.operator });
    assert.ok(status === 200 && !Object.hasOwn(Object(body), 'errors'), JSON.stringify(body));
  }
}

/** Milliseconds between two requests for the metrics, which count as CPU time of the step. */
const scrapeMs = 2_000;

async function untilExpired(node: NodeApi, messages: number): Promise<void> {
  const hasExpired = async (): Promise<boolean> => {
    await delay(scrapeMs);
    const series = [...(await node.metrics())];
    return series.some(([name, count]) => name.startsWith('grapevine_retention_erased_messages') && count >= messages);
  };
  await until('all messages have expired', hasExpired, stepMs);
}
