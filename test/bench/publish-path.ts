import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Benchmark, Figure } from './harness.ts';
import { putLoad } from './publish-path/load.ts';
import { startOurStack } from './publish-path/our-stack.ts';
import { apis, type PathRequest, pageRequest, publishRequest } from './publish-path/requests.ts';
import { startUsualStack, usualStack } from './publish-path/usual-stack.ts';
import { installRivals } from './rivals.ts';

/** One client, a busy server, and more clients than a server can respond to at once. */
const clientCounts = [1, 64, 512] as const;
/** Duration of one measurement in seconds, and requests of each kind after which the compilers of all processes have optimized their code. */
const usual = { seconds: 2, warmUpRequests: 30_000 };
const short = { seconds: 1, warmUpRequests: 2_000 };
/** The first requests can take seconds on a busy machine. */
const warmUpSeconds = 5;

interface Variant {
  readonly request: PathRequest;
  readonly clients: number;
  readonly target?: { readonly must: number; readonly aim: number };
}

const publishTarget = { must: 1, aim: 2 };
const pageTarget = { must: 2, aim: 4 };
const requests = apis.flatMap((api) => [
  { request: publishRequest(api, 1), target: publishTarget },
  { request: publishRequest(api, 2), target: publishTarget },
  { request: pageRequest(api), target: pageTarget },
]);
const variants = requests.flatMap(({ request, target }) =>
  clientCounts.map((clients): Variant => ({ request, clients, ...(clients === 64 ? { target } : {}) })),
);

/** CPU time, throughput and latency of complete requests, from the gateway to three disks. */
export const publishPath: Benchmark = {
  name: 'publish-path',
  title: 'gateway, BFF and three nodes, messages of 256 B',
  figures: variants.flatMap(({ request, clients, target }): Figure[] => {
    const what = `${request.name}, ${clients} ${clients === 1 ? 'client' : 'clients'}`;
    const targets = target === undefined ? [] : [{ against: usualStack, ...target }];
    return [
      { what: `${what}: CPU time of all processes per request`, unit: 'µs', better: 'lower', targets },
      { what: `${what}: throughput`, unit: 'requests/s', better: 'higher', targets: [], isDetail: true },
      { what: `${what}: median latency`, unit: 'ms', better: 'lower', targets: [], isDetail: true },
      { what: `${what}: 99th percentile of latency`, unit: 'ms', better: 'lower', targets: [], isDetail: true },
    ];
  }),
  rounds: 5,
  prepare: async (quick) => {
    const { seconds, warmUpRequests } = quick ? short : usual;
    installRivals((line) => console.error(line));
    const folder = mkdtempSync(join(tmpdir(), 'grapevine-bench-'));
    const scriptFile = join(folder, 'load.lua');
    const stacks = [await startOurStack(folder), await startUsualStack(folder)];
    for (const stack of stacks) {
      for (const { request } of requests) {
        for (let made = 0; made < warmUpRequests; ) {
          made += (await putLoad(stack, request, { clients: 64, seconds: warmUpSeconds, scriptFile })).requests;
        }
      }
    }
    return {
      // Both stacks get the same load within a few seconds. Otherwise, one would be idle for most of a minute before its first figure, and
      // the machine could have changed.
      parts: variants.length,
      contenders: stacks.map((stack) => ({
        name: stack.name,
        run: async (part) => {
          const variant = variants[part];
          if (variant === undefined) throw new RangeError(`Expected a part below ${variants.length}, found ${part}.`);
          const { request, clients } = variant;
          const { cpu, perSecond, p50, p99 } = await putLoad(stack, request, { clients, seconds, scriptFile });
          return [cpu, perSecond, p50, p99];
        },
      })),
      close: async () => {
        for (const stack of stacks) await stack.close();
        rmSync(folder, { recursive: true });
      },
    };
  },
};
