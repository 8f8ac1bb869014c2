import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { median } from '../bench/harness.ts';
import { startDefaultCluster, withoutRateLimits } from '../bench/publish-path/default-cluster.ts';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';
import { Counter, type Counts, countsBy, withProbe } from './counter.ts';
import { fillRooms, type Operation, paths, proxiedPath } from './paths.ts';

/** What one operation costs the processes of one kind together. */
export interface Cost {
  readonly path: string;
  readonly role: string;
  /** The median operation. It has little of the work that timers do, so it hardly depends on the machine's load. */
  readonly usual: Counts;
  /** The mean, which includes that work, such as gossip and the commits of the database. */
  readonly mean: Counts;
}

const warmUpOperations = 10;
const countedOperations = 30;

/** Starts the default cluster of a checkout, and counts each path with one operation at a time. */
export async function countPaths(checkout?: string): Promise<Cost[]> {
  await using resources = new AsyncDisposableStack();
  const directory = resources.use(await temporaryFolder()).path;
  const environment = { ...withoutRateLimits, ...withProbe(directory), ...(await startShop(resources)) };
  const cluster = await startDefaultCluster('counted', join(directory, 'data'), checkout, environment);
  resources.defer(cluster.close);
  await fillRooms(cluster);
  const costs: Cost[] = [];
  for (const { name: path, roles, prepare } of paths) {
    await using ofPath = new AsyncDisposableStack();
    const operation = await prepare(cluster, ofPath);
    const tallies = roles.map((role): Tally => {
      const processes = cluster.processes.filter(({ name }) => name.startsWith(role));
      return { role, counters: processes.map(({ pid }) => ofPath.use(new Counter(directory, pid))), samples: [] };
    });
    await repeat(operation, tallies);
    for (const { role, samples } of tallies) {
      const usual = countsBy((quantity) => median(samples.map((sample) => sample[quantity])));
      const total = sumOf(samples);
      costs.push({ path, role, usual, mean: countsBy((quantity) => total[quantity] / samples.length) });
    }
  }
  return costs;
}

interface Tally {
  readonly role: string;
  readonly counters: readonly Counter[];
  /** One for each counted operation. */
  readonly samples: Counts[];
}

async function repeat(operation: Operation, tallies: readonly Tally[]): Promise<void> {
  for (let number = 0; number < warmUpOperations + countedOperations; number++) {
    if (operation.arrange !== undefined) {
      await operation.arrange(number);
      await Promise.all(tallies.flatMap(({ counters }) => counters.map((counter) => counter.take())));
    }
    await operation(number);
    const takeSample = async ({ counters, samples }: Tally): Promise<void> => {
      const taken = await Promise.all(counters.map((counter) => counter.take()));
      if (number >= warmUpOperations) samples.push(sumOf(taken));
    };
    await Promise.all(tallies.map(takeSample));
  }
}

function sumOf(all: readonly Counts[]): Counts {
  return countsBy((quantity) => all.reduce((sum, counts) => sum + counts[quantity], 0));
}

/** Starts a service that responds with 1 KB, and returns the settings that put it behind the gateway. */
async function startShop(resources: AsyncDisposableStack): Promise<Record<string, string>> {
  const server = resources.use(createServer((_request, response) => response.end('x'.repeat(1_024))));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const route = { name: 'shop', path: proxiedPath, upstream: 'shop', scopes: 'authenticated' };
  return {
    GRAPEVINE_GATEWAY__UPSTREAMS: JSON.stringify({ shop: [`http://127.0.0.1:${port}`] }),
    GRAPEVINE_GATEWAY__EXTRA_ROUTES: JSON.stringify([route]),
  };
}
