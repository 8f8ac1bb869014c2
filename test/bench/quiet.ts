import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { releasedCheckout } from '../fixtures/released-checkout.ts';
import type { Benchmark } from './harness.ts';
import { cpuMicroseconds, privateMegabytes } from './process-cost.ts';
import { type DefaultCluster, startDefaultCluster } from './publish-path/default-cluster.ts';
import { messagesPath, text, topic } from './publish-path/requests.ts';

const against = 'release 0.2.0';
const perSecond = 25;
/** In seconds. A measurement spans whole periods of the slowest regular work, the console's samples. */
const complete = { seconds: 20, warmUpSeconds: 60 };
const short = { seconds: 5, warmUpSeconds: 15 };

const publishing = `${perSecond} REST publishes a second, with keys`;

/** What the default cluster costs when it has little or nothing to do, as most clusters have most of the time. */
export const quiet: Benchmark = {
  name: 'quiet',
  title: 'default cluster, all processes',
  figures: [
    { what: 'idle: CPU time', unit: 'ms/s', better: 'lower', targets: [{ against, must: 2.5, aim: 10 }] },
    { what: 'idle: private memory', unit: 'MB', better: 'lower', targets: [] },
    { what: `${publishing}: CPU time of each`, unit: 'ms', better: 'lower', targets: [{ against, must: 1.5, aim: 3 }] },
    { what: `${publishing}: median latency`, unit: 'ms', better: 'lower', targets: [] },
    { what: `${publishing}: 99th percentile of latency`, unit: 'ms', better: 'lower', targets: [] },
  ],
  rounds: 5,
  prepare: async (quick) => {
    const { seconds, warmUpSeconds } = quick ? short : complete;
    const folder = mkdtempSync(join(tmpdir(), 'grapevine-bench-'));
    const clusters = [
      await startDefaultCluster('grapevine', join(folder, 'ours')),
      await startDefaultCluster(against, join(folder, 'released'), releasedCheckout('0.2.0')),
    ];
    // At the same rate, because the code of a quiet cluster does not become as hot as that of a busy one.
    await Promise.all(clusters.map((cluster) => whilePublishing(cluster, warmUpSeconds)));
    return {
      parts: 2,
      contenders: clusters.map((cluster) => ({
        name: cluster.name,
        run: (part) => (part === 0 ? whileIdle(cluster, seconds) : whilePublishing(cluster, seconds)),
      })),
      close: async () => {
        for (const cluster of clusters) await cluster.close();
        rmSync(folder, { recursive: true });
      },
    };
  },
};

/** Time in which a cluster completes the work that the last publish left. */
const settleMs = 2_000;

async function whileIdle(cluster: DefaultCluster, seconds: number): Promise<number[]> {
  await pause(settleMs);
  const beforeMs = cpuMs(cluster);
  await pause(seconds * 1_000);
  return [(cpuMs(cluster) - beforeMs) / seconds, sumOver(cluster, privateMegabytes)];
}

/** Publishes at fixed times, whether or not earlier publishes have ended. */
async function whilePublishing(cluster: DefaultCluster, seconds: number): Promise<number[]> {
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
async function publish({ gateway, token }: DefaultCluster): Promise<number> {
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

function cpuMs(cluster: DefaultCluster): number {
  return sumOver(cluster, cpuMicroseconds) / 1_000;
}

function sumOver({ processes }: DefaultCluster, figureOf: (pid: number) => number): number {
  return processes.reduce((sum, { pid }) => sum + figureOf(pid), 0);
}
