import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import { Worker } from 'node:worker_threads';
import { Agent } from 'undici';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';
import { until } from '../fixtures/until.ts';
import { type CostlyRequest, costlyRequests, usualReads } from './costly-caller/costly-requests.ts';
import type { Flood } from './costly-caller/flood-main.ts';
import { type Benchmark, type Contender, median } from './harness.ts';
import { bearerToken } from './proxies/bearers.ts';
import { type DefaultCluster, startDefaultCluster } from './publish-path/default-cluster.ts';

const connections = 16;
const scope = 'messages:read:rooms/* messages:post:rooms/*';
/** The other user starts a read this often, without waiting for earlier ones. */
const readEveryMs = 25;
/** A read that fails or takes longer counts with this time. */
const giveUpMs = 5_000;
/** The first seconds of a flood use up the burst of its rate, and are not measured. */
const burstMs = 2_000;

/** One end user sends costly requests as fast as the default limits admit, while another one reads. */
export const costlyCaller: Benchmark = {
  name: 'costly-caller',
  title: `another user's median latency while an end user floods on ${connections} connections, default cluster`,
  figures: costlyRequests.map(({ what }) => ({ what, unit: '× as long', better: 'lower', targets: [{ must: 2 }] })),
  rounds: 3,
  quickRounds: 1,
  prepare: async () => {
    await using resources = new AsyncDisposableStack();
    const { path } = resources.use(await temporaryFolder());
    // Rates are also counted by address.
    const agent = resources.adopt(new Agent({ localAddress: '127.0.0.2' }), (one) => one.destroy());
    const cluster = await startDefaultCluster('grapevine', path, undefined, {});
    resources.defer(() => cluster.close());
    const contenders = [await contenderOf(cluster, agent)];
    const running = resources.move();
    return { parts: costlyRequests.length, contenders, close: () => running.disposeAsync() };
  },
};

async function contenderOf(cluster: DefaultCluster, agent: Agent): Promise<Contender> {
  const headers = {
    authorization: `Bearer ${bearerToken('ada', scope, cluster.tokenKey)}`,
    'content-type': 'application/json',
  };
  const timeOf = async ([path, json]: readonly [string, object?]): Promise<number> => {
    const startedMs = performance.now();
    const sent = json === undefined ? { method: 'GET' } : { method: 'POST', body: JSON.stringify(json) };
    const signal = AbortSignal.timeout(giveUpMs);
    try {
      const { statusCode, body } = await agent.request({ origin: cluster.gateway, path, headers, signal, ...sent });
      const isGood = !(await body.text()).includes('"errors"') && statusCode < 300;
      return isGood ? performance.now() - startedMs : giveUpMs;
    } catch {
      return giveUpMs;
    }
  };
  for (let i = 0; i < 5; i++) await timeOf(['/mobile/v1/topics/rooms%2Fquiet/messages', { body: 'hello' }]);
  // Warms up the compilers of all processes.
  for (const read of Object.values(usualReads)) for (let i = 0; i < 500; i++) await timeOf(read);

  const run = async (part: number): Promise<number[]> => {
    const request = costlyRequests[part];
    const read = usualReads[request?.path ?? ''];
    if (request === undefined || read === undefined) throw new RangeError(`Expected a known part, found ${part}.`);
    const medianFor = async (ms: number): Promise<number> => {
      const times = Array.from({ length: ms / readEveryMs }, (_, i) => delay(i * readEveryMs).then(() => timeOf(read)));
      return median(await Promise.all(times));
    };
    const alone = await medianFor(1_000);
    const flooded = await whileFlooded(cluster, request, () => medianFor(3_000));
    await until('the flood is worked off', async () => (await medianFor(200)) < 3 * alone, 300_000);
    return [flooded / alone];
  };
  return { name: cluster.name, run };
}

async function whileFlooded(cluster: DefaultCluster, request: CostlyRequest, measure: () => Promise<number>) {
  const token = bearerToken(randomUUID(), scope, cluster.tokenKey);
  const workerData: Flood = { ...request, gateway: cluster.gateway, token, connections };
  await using flood = new Worker(new URL('./costly-caller/flood-main.ts', import.meta.url), { workerData });
  await once(flood, 'message');
  await delay(burstMs);
  return await measure();
}
