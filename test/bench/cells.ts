import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { readyPorts, startProcess } from '@grapevine/gateway/testing/gateway-process.ts';
import { hmacKey } from '@grapevine/gateway/testing/running-gateway.ts';
import { type Cluster, startCluster } from '../e2e/cluster.ts';
import type { Benchmark, Contender } from './harness.ts';
import { bearerTokens } from './proxies/bearers.ts';
import { putLoad } from './publish-path/load.ts';
import { publishRequest } from './publish-path/requests.ts';

const clients = 64;
const tokenKey = { kid: 'hs', secret: hmacKey };
/** Above what the load reaches, because all requests come from one address. */
const rate = { perSecond: 10_000_000, burst: 10_000_000 };

/**
 * Each cell is one process with a node and its BFFs, whose own gateway is idle. The same clients are divided among the
 * cells.
 */
export const cells: Benchmark = {
  name: 'cells',
  title: `REST publish with a key through one gateway, ${clients} clients, one node per cell`,
  figures: ['all processes', 'gateway', 'busiest cell'].map((what) => {
    return { what, unit: 'µs CPU/publish', better: 'lower', targets: [] };
  }),
  rounds: 5,
  prepare: async (quick) => {
    await using opened = new AsyncDisposableStack();
    const folder = mkdtempSync(join(tmpdir(), 'grapevine-bench-cells-'));
    opened.defer(() => rmSync(folder, { recursive: true }));
    const start = async (cell: string): Promise<readonly [string, Cluster]> => {
      const environment = { GRAPEVINE_CELL: cell };
      const cluster = await startCluster({ dataDir: join(folder, cell), single: true, nodes: 1, environment });
      opened.defer(async () => void (await cluster.stop()));
      return [cell, cluster];
    };
    const [eu, us] = [await start('eu'), await start('us')];
    const load = { clients, seconds: quick ? 3 : 10, scriptFile: join(folder, 'load.lua') };
    const contender = async (name: string, clusters: readonly (readonly [string, Cluster])[], settings: object) => {
      const gateway = startProcess(environmentOf(settings));
      opened.defer(async () => void (gateway.child.kill() && (await gateway.exit)));
      const processes = [
        { name: 'gateway', pid: gateway.child.pid ?? 0 },
        ...clusters.map(([cell, { supervisorPid }]) => ({ name: cell, pid: supervisorPid })),
      ];
      const stack = { name, port: (await readyPorts(gateway)).http, tokenKey, processes };
      const request = { ...publishRequest('mobile', 1), tokens: tokensFor(clusters.map(([cell]) => cell)) };
      const run: Contender['run'] = async () => {
        const { cpu, parts } = await putLoad(stack, request, load);
        return [cpu, parts.get('gateway') ?? 0, Math.max(...clusters.map(([cell]) => parts.get(cell) ?? 0))];
      };
      // Warms up.
      await run(0);
      return { name, run };
    };
    const asCells = (clusters: readonly (readonly [string, Cluster])[]): object => ({
      GATEWAY__CELLS: Object.fromEntries(clusters.map(([cell, cluster]) => [cell, reach(cluster)])),
    });
    const { upstreams, edgeKeyFile } = reach(eu[1]);
    const contenders = [
      await contender('two cells', [eu, us], asCells([eu, us])),
      await contender('one cell', [eu], asCells([eu])),
      await contender('no cells', [eu], {
        GATEWAY__UPSTREAMS__WEB: upstreams.web,
        GATEWAY__UPSTREAMS__MOBILE: upstreams.mobile,
        SECRETS__EDGE_KEY_FILE: edgeKeyFile,
      }),
    ];
    const running = opened.move();
    return { contenders, close: () => running.disposeAsync() };
  },
};

function reach({ basePort, dataDir }: Cluster) {
  const upstreams = { web: [`http://127.0.0.1:${basePort + 1}`], mobile: [`http://127.0.0.1:${basePort + 2}`] };
  return { upstreams, edgeKeyFile: join(dataDir, 'secrets/edge.key') };
}

function environmentOf(settings: object): Record<string, string> {
  const common = {
    GATEWAY__RATE_LIMIT: { principal: rate, address: rate },
    GATEWAY__REVOCATIONS__UPSTREAMS: ['mobile'],
  };
  return Object.fromEntries(
    Object.entries({ ...common, ...settings }).map(([name, value]) => [`GRAPEVINE_${name}`, JSON.stringify(value)]),
  );
}

/** A hundred callers, who take turns between the cells. */
function tokensFor(names: readonly string[]): readonly string[] {
  const byCell = names.map((cell) => bearerTokens(100 / names.length, tokenKey, undefined, { cell }));
  return (byCell[0] ?? []).flatMap((_, caller) => byCell.flatMap((tokens) => tokens[caller] ?? []));
}
