import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { releasedCheckout } from '../fixtures/released-checkout.ts';
import type { Benchmark, Figure } from './harness.ts';
import { privateMegabytes } from './process-cost.ts';
import { type DefaultCluster, startDefaultCluster } from './publish-path/default-cluster.ts';
import { changeHistory, historyRequests } from './publish-path/history.ts';
import { putLoad } from './publish-path/load.ts';
import { apis, publishRequest } from './publish-path/requests.ts';
import { warmUp } from './warm-up.ts';

const release = 'release 0.7.0';
/** A request may take a quarter more CPU time than with the release. */
const budget = { against: release, must: 0.8, aim: 1 };
const clients = 64;
/**
 * Duration of one measurement in seconds, and requests of each kind, on average for a cluster, after which the
 * compilers of all processes have optimized their code.
 */
const complete = { seconds: 3, warmUpRequests: 20_000 };
const short = { seconds: 2, warmUpRequests: 5_000 };

const publishes = apis.map((api) => publishRequest(api, 1));
const names = [...publishes.map(({ name }) => name), ...apis.map((api) => `${api} page that has changed`)];

/** What the requests of users cost in the default cluster, compared with the last release. */
export const previousRelease: Benchmark = {
  name: 'previous-release',
  title: `default cluster, ${clients} clients, all processes`,
  figures: [
    ...names.map((what): Figure => ({ what: `${what}: CPU time`, unit: 'µs', better: 'lower', targets: [budget] })),
    {
      what: 'private memory under this load',
      unit: 'MB',
      better: 'lower',
      targets: [{ against: release, must: 0.9, aim: 1 }],
    },
  ],
  rounds: 6,
  prepare: async (quick) => {
    const { seconds, warmUpRequests } = quick ? short : complete;
    const directory = mkdtempSync(join(tmpdir(), 'grapevine-bench-'));
    const load = { clients, seconds, scriptFile: join(directory, 'load.lua') };
    const clusters = [
      await startDefaultCluster('grapevine', join(directory, 'ours')),
      await startDefaultCluster(release, join(directory, 'released'), releasedCheckout('0.7.0')),
    ];
    const contenderOf = async (cluster: DefaultCluster) => {
      const requests = [...publishes, ...(await historyRequests(cluster))];
      const measure = async (part: number) => {
        const request = requests[part];
        if (request === undefined) throw new RangeError(`Expected a part below ${requests.length}, found ${part}.`);
        await changeHistory(cluster);
        return putLoad(cluster, { ...request, tokens: [cluster.token] }, load);
      };
      const memory = (): number => cluster.processes.reduce((sum, { pid }) => sum + privateMegabytes(pid), 0);
      const run = async (part: number) => [(await measure(part)).cpu, ...(part === names.length - 1 ? [memory()] : [])];
      return { name: cluster.name, run, measure };
    };
    const contenders = await Promise.all(clusters.map(contenderOf));
    await warmUp(contenders, names.length, warmUpRequests);
    return {
      parts: names.length,
      contenders,
      close: async () => {
        for (const cluster of clusters) await cluster.close();
        rmSync(directory, { recursive: true });
      },
    };
  },
};
