import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { maxWaitVariable, patientWaitMs } from '../fixtures/patient-wait.ts';
import type { Benchmark, Contender, Figure } from './harness.ts';
import { diskBytes } from './process-cost.ts';
import { startDefaultCluster, withoutRateLimits } from './publish-path/default-cluster.ts';
import { putLoad } from './publish-path/load.ts';
import { apis, type PathRequest, pageRequest, publishRequest } from './publish-path/requests.ts';
import type { Stack } from './publish-path/stack.ts';
import { startUsualStack, usualStack } from './publish-path/usual-stack.ts';
import { installRivals } from './rivals.ts';

/**
 * Duration of one measurement in seconds, and requests of each kind after which the compilers of all processes have
 * optimized their code.
 */
const usual = { seconds: 2, warmUpRequests: 30_000 };
const short = { seconds: 1, warmUpRequests: 2_000 };
/** The first requests can take seconds on a busy machine. */
const warmUpSeconds = 3;
/** On a slow machine, 512 clients wait so long that the default cluster would shed load. The other stack never does. */
const environment = { ...withoutRateLimits, [maxWaitVariable]: `${patientWaitMs}` };

interface Variant {
  readonly request: PathRequest;
  readonly clients: number;
  readonly minSeconds?: number;
  readonly target?: { readonly must: number; readonly aim: number };
}

const publishTarget = { must: 1, aim: 1.5 };
const pageTarget = { must: 2, aim: 4 };
const busy: readonly Variant[] = apis.flatMap((api) => [
  { request: publishRequest(api, 1), clients: 64, target: publishTarget },
  { request: publishRequest(api, 2), clients: 64, target: publishTarget },
  { request: pageRequest(api), clients: 64, target: pageTarget },
]);
/** Also a single client, and more clients than a server can respond to at once. */
const variants: readonly Variant[] = [
  ...busy,
  { request: publishRequest('mobile', 1), clients: 1 },
  // The first response to so many new connections can take two seconds.
  { request: publishRequest('mobile', 1), clients: 512, minSeconds: 5 },
];
const diskFigure: Figure = { what: 'disk per message and copy', unit: 'B', better: 'lower', targets: [] };

/** CPU time, throughput and latency of complete requests, from the gateway to three disks. */
export const publishPath: Benchmark = {
  name: 'publish-path',
  title: 'default cluster, messages of 256 B',
  figures: variants
    .flatMap(({ request, clients, target }): Figure[] => {
      const what = `${request.name}, ${clients} ${clients === 1 ? 'client' : 'clients'}`;
      const targets = target === undefined ? [] : [{ against: usualStack, ...target }];
      return [
        { what: `${what}: CPU time of all processes per request`, unit: 'µs', better: 'lower', targets },
        { what: `${what}: throughput`, unit: 'requests/s', better: 'higher', targets: [], isDetail: true },
        { what: `${what}: median latency`, unit: 'ms', better: 'lower', targets: [], isDetail: true },
        { what: `${what}: 99th percentile of latency`, unit: 'ms', better: 'lower', targets: [], isDetail: true },
      ];
    })
    .concat(diskFigure),
  rounds: 5,
  prepare: async (quick) => {
    const { seconds, warmUpRequests } = quick ? short : usual;
    installRivals((line) => console.error(line));
    const directory = mkdtempSync(join(tmpdir(), 'grapevine-bench-'));
    const scriptFile = join(directory, 'load.lua');
    const stacks = [
      await startDefaultCluster('grapevine', join(directory, 'ours'), undefined, environment),
      await startUsualStack(directory),
    ];
    const contenderOf = async (stack: Stack): Promise<Contender> => {
      const emptyBytes = diskBytes(stack.copyFolder);
      let messages = 0;
      const measure = async ({ request, clients }: Variant, duration: number) => {
        const measured = await putLoad(stack, request, { clients, seconds: duration, scriptFile });
        if (request.name.includes('publish')) messages += measured.requests;
        return measured;
      };
      for (const variant of busy) {
        for (let made = 0; made < warmUpRequests;) made += (await measure(variant, warmUpSeconds)).requests;
      }
      const run = async (part: number): Promise<number[]> => {
        const variant = variants[part];
        if (variant === undefined) return [(diskBytes(stack.copyFolder) - emptyBytes) / messages];
        const { cpu, perSecond, p50, p99 } = await measure(variant, Math.max(seconds, variant.minSeconds ?? 0));
        return [cpu, perSecond, p50, p99];
      };
      return { name: stack.name, run };
    };
    const contenders: Contender[] = [];
    for (const stack of stacks) contenders.push(await contenderOf(stack));
    return {
      // Both stacks get the same load within a few seconds. Otherwise, one would be idle for most of a minute before
      // its first figure, and the machine could have changed.
      parts: variants.length + 1,
      contenders,
      close: async () => {
        for (const stack of stacks) await stack.close();
        rmSync(directory, { recursive: true });
      },
    };
  },
};
