import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { releasedCheckout } from '../fixtures/released-checkout.ts';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';
import type { Benchmark } from './harness.ts';
import { cpuMicroseconds, privateMegabytes } from './process-cost.ts';
import { startDefaultCluster } from './publish-path/default-cluster.ts';
import { messagesPath, text, topic } from './publish-path/requests.ts';
import { floor, type Servers, startFloor } from './quiet/floor.ts';

const perSecond = 25;
const release = 'release 0.7.0';
/**
 * A complete measurement of an idle cluster spans several periods of the slowest regular work: the console's samples,
 * and the steps of the scrub. The warm-up leaves the messages that the scrub checks.
 */
const complete = { idleSeconds: 15, seconds: 4, warmUpPublishes: 10_000 };
const short = { idleSeconds: 4, seconds: 4, warmUpPublishes: 3_000 };

const publishing = `${perSecond} REST publishes a second, with keys`;

/** What the default cluster costs when it has little or nothing to do, as most clusters have most of the time. */
export const quiet: Benchmark = {
  name: 'quiet',
  title: 'default cluster, all processes',
  figures: [
    { what: 'idle: CPU time', unit: 'ms/s', better: 'lower', targets: [{ against: release, must: 0.9, aim: 1 }] },
    { what: 'idle: private memory', unit: 'MB', better: 'lower', targets: [] },
    {
      what: `${publishing}: CPU time of each`,
      unit: 'ms',
      better: 'lower',
      targets: [{ against: floor, must: 0.6, aim: 0.9 }],
    },
    { what: `${publishing}: median latency`, unit: 'ms', better: 'lower', targets: [] },
    { what: `${publishing}: 99th percentile of latency`, unit: 'ms', better: 'lower', targets: [] },
  ],
  rounds: 6,
  quickRounds: 2,
  prepare: async (quick) => {
    const { idleSeconds, seconds, warmUpPublishes } = quick ? short : complete;
    await using resources = new AsyncDisposableStack();
    const directory = resources.use(await temporaryFolder()).path;
    const start = async (name: string, checkout?: string): Promise<Servers> =>
      resources.adopt(await startDefaultCluster(name, join(directory, name), checkout), (cluster) => cluster.close());
    const clusters = [
      await start('grapevine'),
      await startFloor(directory, resources),
      await start(release, releasedCheckout('0.7.0')),
    ];
    // One at a time, because publishes that arrive together run other code.
    const warmUp = async (cluster: Servers): Promise<void> => {
      for (let made = 0; made < warmUpPublishes; made++) await publish(cluster);
    };
    await Promise.all(clusters.map(warmUp));
    const running = resources.move();
    return {
      parts: 2,
      contenders: clusters.map((cluster) => ({
        name: cluster.name,
        run: (part) => (part === 0 ? whileIdle(cluster, idleSeconds) : whilePublishing(cluster, seconds)),
      })),
      close: () => running.disposeAsync(),
    };
  },
};

/** Time in which a cluster completes the work that the last publish left. */
const settleMs = 2_000;

async function whileIdle(cluster: Servers, seconds: number): Promise<number[]> {
  await pause(settleMs);
  const beforeMs = cpuMs(cluster);
  await pause(seconds * 1_000);
  return [(cpuMs(cluster) - beforeMs) / seconds, sumOver(cluster, privateMegabytes)];
}

/** Publishes at fixed times, whether or not earlier publishes have ended. */
async function whilePublishing(cluster: Servers, seconds: number): Promise<number[]> {
  const count = seconds * perSecond;
  const beforeMs = cpuMs(cluster);
  const publishes = Array.from({ length: count }, (_, i) =>
    pause((i * 1_000) / perSecond).then(() => publish(cluster)),
  );
  const latencies = (await Promise.all(publishes)).sort((a, b) => a - b);
  const percentiles = [0.5, 0.99].map((share) => latencies[Math.floor(share * count)] ?? Number.NaN);
  return [(cpuMs(cluster) - beforeMs) / count, ...percentiles];
}

/** Returns the latency in milliseconds. */
async function publish({ gateway, token }: Servers): Promise<number> {
  const startedMs = performance.now();
  const response = await fetch(gateway + messagesPath(topic), {
    method: 'POST',
    headers: {
      authorization: `Bearer ${token}`,
      'content-type': 'application/json',
      'idempotency-key': crypto.randomUUID(),
    },
    body: JSON.stringify({ body: text }),
  });
  const body = await response.text();
  if (!response.ok) throw new Error(`A publish returned ${response.status}: ${body}`);
  return performance.now() - startedMs;
}

function cpuMs(cluster: Servers): number {
  return sumOver(cluster, cpuMicroseconds) / 1_000;
}

function sumOver({ processes }: Servers, figureOf: (pid: number) => number): number {
  return processes.reduce((sum, { pid }) => sum + figureOf(pid), 0);
}
