import { join } from 'node:path';
import { releasedCheckout } from '../fixtures/released-checkout.ts';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';
import type { Benchmark, Figure } from './harness.ts';
import { layouts, publishHistory, readTopics, retention, untilErased } from './pages/history.ts';
import { firstScreenRequest, pageRequests, responseBytes } from './pages/requests.ts';
import { endUserToken } from './proxies/bearers.ts';
import { startDefaultCluster, withoutRateLimits } from './publish-path/default-cluster.ts';
import { putLoad } from './publish-path/load.ts';
import { apis, type PathRequest } from './publish-path/requests.ts';
import type { Stack } from './publish-path/stack.ts';
import { startUsualStack } from './publish-path/usual-stack.ts';
import { installRivals } from './rivals.ts';
import { warmUp } from './warm-up.ts';

const release = 'release 0.7.0';
const clients = 8;
const users = 500;
/** Duration of one measurement in seconds, and requests of each kind before the first one. */
const complete = { seconds: 2, warmUpRequests: 3_000 };
const short = { seconds: 1, warmUpRequests: 500 };

const kinds = [
  ...layouts.flatMap(({ name }) =>
    apis.map((api) => ({ what: `${api} page of 50, ${name}`, targets: [{ against: release, must: 0.9, aim: 1 }] })),
  ),
  { what: 'first screen of 20 rooms', targets: [] },
];

/** What it costs to read messages that no cache has, from the gateway to the disk. */
export const pages: Benchmark = {
  name: 'pages',
  title: `default cluster, messages of 200 characters, ${users} end users on ${clients} connections that accept Brotli`,
  figures: kinds.flatMap(({ what, targets }): Figure[] => [
    { what: `${what}: CPU time of all processes`, unit: 'µs', better: 'lower', targets },
    { what: `${what}: compressed size`, unit: 'B', better: 'lower', targets: [], isDetail: true },
  ]),
  rounds: 8,
  prepare: async (quick) => {
    const { seconds, warmUpRequests } = quick ? short : complete;
    installRivals((line) => console.error(line));
    await using resources = new AsyncDisposableStack();
    const directory = resources.use(await temporaryFolder()).path;
    const load = { clients, seconds, scriptFile: join(directory, 'load.lua') };
    const contenderOf = (stack: Stack, requests: readonly PathRequest[]) => {
      const made = requests.map(() => 0);
      const measure = async (part: number) => {
        const request = requests[part];
        if (request === undefined) throw new RangeError(`Expected a part below ${requests.length}, found ${part}.`);
        const before = made[part] ?? 0;
        const measured = await putLoad(stack, skipping(before, request), load);
        made[part] = before + measured.requests + clients;
        return { ...measured, bytes: await responseBytes(stack, request) };
      };
      const run = async (part: number): Promise<number[]> => {
        const { cpu, bytes } = await measure(part);
        return [cpu, bytes];
      };
      return { name: stack.name, run, measure };
    };
    const startRelease = async (name: string, checkout?: string) => {
      const environment = { ...withoutRateLimits, GRAPEVINE_NODE__RETENTION: JSON.stringify(retention) };
      const cluster = await startDefaultCluster(name, join(directory, name), checkout, environment);
      resources.defer(cluster.close);
      const requests = await requestsTo(cluster);
      await untilErased(cluster);
      return contenderOf(cluster, requests);
    };
    const contenders = [await startRelease('grapevine'), await startRelease(release, releasedCheckout('0.7.0'))];
    const usual = resources.adopt(await startUsualStack(directory), (stack) => stack.close());
    contenders.push(contenderOf(usual, await requestsTo(usual)));
    await warmUp(contenders, kinds.length, warmUpRequests);
    const running = resources.move();
    return { parts: kinds.length, contenders, close: () => running.disposeAsync() };
  },
};

/** Publishes the messages, and returns one request for each of `kinds`. */
async function requestsTo(stack: Stack): Promise<PathRequest[]> {
  const requests: PathRequest[] = [];
  for (const layout of layouts) requests.push(...pageRequests(await publishHistory(stack, layout)));
  requests.push(await firstScreenRequest(stack));
  const tokens = Array.from({ length: users }, (_, user) => endUserToken(user, readTopics, stack.tokenKey));
  return requests.map((request) => ({ ...request, tokens }));
}

/** Continues after the pages that were read, because the caches of responses have them. */
function skipping(count: number, request: PathRequest): PathRequest {
  const { values } = request;
  if (typeof values !== 'object') return request;
  const at = count % values.length;
  return { ...request, values: [...values.slice(at), ...values.slice(0, at)] };
}
