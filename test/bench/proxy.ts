import { join } from 'node:path';
import { root } from '../../tools/runner/test-files.ts';
import { releasedCheckout } from '../fixtures/released-checkout.ts';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';
import { until } from '../fixtures/until.ts';
import type { Benchmark, Contender } from './harness.ts';
import { benchKey } from './proxies/bearers.ts';
import type { ProxyProcess } from './proxies/contenders.ts';
import { startNginx } from './proxies/nginx.ts';
import { createCallers } from './proxy/callers.ts';
import { rivals, startGateway } from './proxy/proxies.ts';
import { putLoad } from './publish-path/load.ts';

const release = 'release 0.7.0';
const [callers, clients, seconds] = [100, 64, 2];
const engines = ['proxy', 'dispatch'];
const body = JSON.stringify({
  items: Array.from({ length: 16 }, (_, id) => ({ id, name: 'a product with a name of some length', cents: 1999 })),
});

/** What the gateway alone costs, in front of a service of the user. */
export const proxy: Benchmark = {
  name: 'proxy',
  title: `GET of 1 KB through the gateway alone, ${clients} clients, CPU time`,
  figures: [
    {
      what: 'default engine',
      unit: 'µs',
      better: 'lower',
      targets: [{ against: release, must: 0.9, aim: 1 }],
    },
    {
      what: 'engine: dispatch',
      unit: 'µs',
      better: 'lower',
      targets: [{ against: release, must: 0.9, aim: 1 }],
    },
  ],
  rounds: 8,
  prepare: async (quick) => {
    await using resources = new AsyncDisposableStack();
    const folder = resources.use(await temporaryFolder()).path;
    const keep = (started: ProxyProcess): ProxyProcess => resources.adopt(started, ({ child }) => void child.kill());
    const lines = (port: number): string[] => [
      `default_type application/json; server { listen 127.0.0.1:${port}; return 200 '${body}'; }`,
    ];
    const { port } = keep(await startNginx('the service', folder, lines));
    const setting = { ...createCallers(callers, folder), folder, service: `127.0.0.1:${port}` };
    const { tokens } = setting;

    /** Returns a function that measures one path, once the compilers have optimized the code for it. */
    const warmedUp = async ({ name, port, child }: ProxyProcess, path: string): Promise<() => Promise<number>> => {
      const headers = { authorization: `Bearer ${tokens[0]}` };
      await until(async () => (await (await fetch(`http://127.0.0.1:${port}${path}`, { headers })).text()) === body);
      const stack = { name, port, tokenKey: benchKey, processes: [{ name, pid: child.pid ?? 0 }] };
      const load = { clients, seconds, scriptFile: join(folder, 'load.lua') };
      const measure = () => putLoad(stack, { name: path, method: 'GET', path, tokens }, load);
      for (let made = 0; made < (quick ? 8_000 : 20_000);) made += (await measure()).requests;
      return async () => (await measure()).cpu;
    };

    const contenders: Contender[] = [];
    for (const [name, checkout] of Object.entries({ grapevine: root, [release]: releasedCheckout('0.7.0') })) {
      const parts: (() => Promise<number>)[] = [];
      // A process for each engine, because code that serves both is optimized for neither.
      for (const engine of engines) {
        parts.push(await warmedUp(keep(await startGateway(name, checkout, setting)), `/${engine}/items`));
      }
      contenders.push({ name, run: async (part) => [(await parts[part]?.()) ?? Number.NaN] });
    }
    for (const start of rivals) {
      const rival = keep(await start(setting));
      const measure = await warmedUp(rival, '/items');
      // One measurement of a rival is compared with both engines.
      const run = async (part: number): Promise<number[]> => (part === 0 ? Array(2).fill(await measure()) : []);
      contenders.push({ name: rival.name, run });
    }
    const running = resources.move();
    return { parts: engines.length, contenders, close: () => running.disposeAsync() };
  },
};
