import { join } from 'node:path';
import { releasedCheckout } from '../fixtures/released-checkout.ts';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';
import { ChatTraffic } from './chat-mix/chat-traffic.ts';
import type { Benchmark, Figure } from './harness.ts';
import { startDefaultCluster } from './publish-path/default-cluster.ts';
import { runScript } from './publish-path/load.ts';
import { apis } from './publish-path/requests.ts';
import type { Stack } from './publish-path/stack.ts';
import { startUsualStack } from './publish-path/usual-stack.ts';
import { sequenceScript } from './publish-path/wrk-script.ts';
import { installRivals } from './rivals.ts';
import { warmUp } from './warm-up.ts';

const release = 'release 0.7.0';
const clients = 8;
/** Duration of one measurement in seconds, and requests to each API before the first one. */
const complete = { seconds: 2, warmUpRequests: 6_000 };
const short = { seconds: 1, warmUpRequests: 1_000 };
/** A faster stack repeats the requests of its measurement. */
const requestsPerRun = 5_000;

/** What the reads and publishes of a chat's users cost together, with the caches that they warm and empty. */
export const chatMix: Benchmark = {
  name: 'chat-mix',
  title: 'default cluster, 1,000 end users in 200 rooms, nine newest pages of 50 for each publish',
  figures: apis.map(
    (api): Figure => ({
      what: `${api} request: CPU time of all processes`,
      unit: 'µs',
      better: 'lower',
      targets: [{ against: release, must: 0.9, aim: 1 }],
    }),
  ),
  rounds: 8,
  prepare: async (quick) => {
    const { seconds, warmUpRequests } = quick ? short : complete;
    installRivals((line) => console.error(line));
    await using resources = new AsyncDisposableStack();
    const folder = resources.use(await temporaryFolder()).path;
    const load = { clients, seconds, scriptFile: join(folder, 'load.lua') };
    const contenderOf = async (stack: Stack) => {
      resources.defer(() => stack.close());
      const traffic = new ChatTraffic(stack);
      await traffic.fillRooms();
      const measure = async (part: number) => {
        const api = apis[part];
        if (api === undefined) throw new RangeError(`Expected a part below ${apis.length}, found ${part}.`);
        await traffic.check(api);
        return runScript(stack, `the ${api} mix`, sequenceScript(traffic.next(api, requestsPerRun)), load);
      };
      const run = async (part: number): Promise<number[]> => {
        // The caches go cold while other stacks have their turns, which they would not under steady traffic.
        await measure(part);
        return [(await measure(part)).cpu];
      };
      return { name: stack.name, run, measure };
    };
    const contenders = [
      await contenderOf(await startDefaultCluster('grapevine', join(folder, 'ours'))),
      await contenderOf(await startDefaultCluster(release, join(folder, 'released'), releasedCheckout('0.7.0'))),
      await contenderOf(await startUsualStack(folder)),
    ];
    await warmUp(contenders, apis.length, warmUpRequests);
    const running = resources.move();
    return { parts: apis.length, contenders, close: () => running.disposeAsync() };
  },
};
