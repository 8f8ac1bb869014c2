import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Benchmark } from './harness.ts';
import { bearerTokens } from './proxies/bearers.ts';
import { startDefaultCluster } from './publish-path/default-cluster.ts';
import { putLoad } from './publish-path/load.ts';
import { pageRequest, publishRequest, topic } from './publish-path/requests.ts';

const patterns = 100;
/**
 * Few, so that the cost of checking and signing each caller every ten seconds is spread over many requests, as on a
 * busy server.
 */
const callers = 10;
const clients = 16;
/**
 * Duration of one measurement. The rounds are short, so that other work on the machine affects both kinds of callers
 * alike.
 */
const seconds = 3;
const warmUpSeconds = 4;
const withoutPatterns = 'callers without patterns';

const requests = [pageRequest('mobile'), publishRequest('mobile', 1)];

/** Permissions for other topics too, which every service has to read. */
function limitedScopes(): string {
  const others = Array.from({ length: patterns - 2 }, (_, i) => `messages:read:team-${i}/*`);
  return [...others, `messages:read:${topic}`, `messages:write:${topic}`].join(' ');
}

/** What permissions for many topics cost in gateway, BFF and nodes together. */
export const patternsCost: Benchmark = {
  name: 'patterns',
  title: `callers with permissions for ${patterns} patterns of topics`,
  figures: requests.map(({ name }) => ({
    what: `${name}: CPU time of all processes per request`,
    unit: 'µs',
    better: 'lower',
    targets: [{ against: withoutPatterns, must: 0.95 }],
  })),
  rounds: 7,
  prepare: async () => {
    const folder = mkdtempSync(join(tmpdir(), 'grapevine-bench-patterns-'));
    const scriptFile = join(folder, 'load.lua');
    const stack = await startDefaultCluster('grapevine', join(folder, 'ours'));
    const contender = (name: string, tokens: readonly string[]) => ({
      name,
      run: async (duration = seconds) => {
        const figures: number[] = [];
        for (const request of requests) {
          const load = { clients, seconds: duration, scriptFile };
          figures.push((await putLoad(stack, { ...request, tokens }, load)).cpu);
        }
        return figures;
      },
    });
    const contenders = [
      contender(`callers with ${patterns} patterns`, bearerTokens(callers, stack.tokenKey, limitedScopes())),
      contender(withoutPatterns, bearerTokens(callers, stack.tokenKey)),
    ];
    for (const { run } of contenders) await run(warmUpSeconds);
    return {
      contenders: contenders.map(({ name, run }) => ({ name, run: () => run() })),
      close: async () => {
        await stack.close();
        rmSync(folder, { recursive: true });
      },
    };
  },
};
