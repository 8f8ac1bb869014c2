import { join } from 'node:path';
import { manySubscribers } from '../../cli/src/load/target/many-subscribers.ts';
import { releasedCheckout } from '../fixtures/released-checkout.ts';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';
import { ChatTraffic, users, type Way, ways } from './chat-mix/chat-traffic.ts';
import { pageReadsAt } from './chat-mix/page-reads.ts';
import type { Benchmark, Figure } from './harness.ts';
import { cpuMicroseconds } from './process-cost.ts';
import { startDefaultCluster, withoutRateLimits } from './publish-path/default-cluster.ts';
import type { Stack } from './publish-path/stack.ts';
import { startUsualStack } from './publish-path/usual-stack.ts';
import { installRivals } from './rivals.ts';
import { warmUp } from './warm-up.ts';

const release = 'release 0.7.0';
/**
 * Requests of one measurement, and of each way before the first one. They are counted instead of timed, so that the
 * caches are equally warm on every machine.
 */
const complete = { requests: 1_500, warmUpRequests: 6_000 };
const short = { requests: 1_000, warmUpRequests: 1_000 };
const cpuGoals = { library: { must: 1.7, aim: 3 }, REST: { must: 1.2, aim: 2 } };

/** What the reads, publishes and deliveries of a chat cost together, with the caches that they warm and empty. */
export const chatMix: Benchmark = {
  name: 'chat-mix',
  title: 'default cluster, 1,000 subscribed end users in 200 rooms, nine newest pages of 50 for each publish',
  figures: ways.flatMap((way): Figure[] => [
    {
      what: `${way} request with a consistency token: CPU time of all processes`,
      unit: 'µs',
      better: 'lower',
      targets: [{ against: release, ...cpuGoals[way] }],
    },
    { what: `${way} reads that reach a node or Redis`, unit: '%', better: 'lower', targets: [{ must: 15, aim: 10 }] },
  ]),
  rounds: 8,
  prepare: async (quick) => {
    const { requests, warmUpRequests } = quick ? short : complete;
    installRivals((line) => console.error(line));
    await using resources = new AsyncDisposableStack();
    const directory = resources.use(await temporaryFolder()).path;
    /** `nodeUrls` is undefined for a stack without a cache. */
    const contenderOf = async (stack: Stack, nodeUrls?: readonly string[]) => {
      resources.defer(() => stack.close());
      const traffic = resources.use(new ChatTraffic(stack));
      await traffic.start();
      const cpu = (): number => stack.processes.reduce((sum, { pid }) => sum + cpuMicroseconds(pid), 0);
      const measure = async (part: number) => {
        const pagesBefore = await pageReadsAt(nodeUrls ?? []);
        const cpuBefore = cpu();
        const reads = await traffic.send(wayOf(part), requests);
        const used = cpu() - cpuBefore;
        const pages = nodeUrls === undefined ? reads : (await pageReadsAt(nodeUrls)) - pagesBefore;
        return { requests, figures: [used / requests, (100 * pages) / reads] };
      };
      const run = async (part: number): Promise<number[]> => {
        // The caches go cold while other stacks have their turns, which they would not under steady traffic.
        await measure(part);
        return (await measure(part)).figures;
      };
      return { name: stack.name, run, measure };
    };
    const clusterOf = async (name: string, dataDir: string, checkout?: string) => {
      const environment = { ...withoutRateLimits, ...manySubscribers(users) };
      const cluster = await startDefaultCluster(name, join(directory, dataDir), checkout, environment);
      return contenderOf(cluster, cluster.nodeUrls);
    };
    const contenders = [
      await clusterOf('grapevine', 'ours'),
      await clusterOf(release, 'released', releasedCheckout('0.7.0')),
      await contenderOf(await startUsualStack(directory)),
    ];
    await warmUp(contenders, ways.length, warmUpRequests);
    const running = resources.move();
    return { parts: ways.length, contenders, close: () => running.disposeAsync() };
  },
};

function wayOf(part: number): Way {
  const way = ways[part];
  if (way === undefined) throw new RangeError(`Expected a part below ${ways.length}, found ${part}.`);
  return way;
}
