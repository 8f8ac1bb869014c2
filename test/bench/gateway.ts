import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Benchmark, Contender } from './harness.ts';
import { bearerTokens } from './proxies/bearers.ts';
import {
  keptPath,
  type ProxyProcess,
  startBareHpm,
  startFastify,
  startGateway,
  startNginxProxy,
  startUpstream,
} from './proxies/contenders.ts';
import { type Load, putHttp2Load, putLoad, warmUp } from './proxies/load.ts';
import { installRivals } from './rivals.ts';

const bareHpm = 'http-proxy-middleware on express, bare';
const fastify = '@fastify/http-proxy, bare';
const forwarded: Load = { connections: 64, seconds: 2, path: '/mobile/v1/topics', tokens: bearerTokens(100) };
/** Public responses, which the gateway may cache. */
const kept: Load = { ...forwarded, path: keptPath };
/** On the route of event streams. */
const streamed: Load = { ...forwarded, path: '/web/graphql', headers: { Accept: 'text/event-stream' } };
/** Longer than the bodies that the gateway buffers. */
const uploaded: Load = { ...streamed, uploadBytes: 100_000 };
/** Enough for the compiler to optimize most of the code. */
const quickWarmUpRequests = 15_000;

/** CPU time of the proxy's process per request. Our gateway runs all its steps; the other proxies only forward. */
export const gateway: Benchmark = {
  name: 'gateway',
  title: `CPU time of the proxy per request, 1 KB of JSON, ${forwarded.connections} connections, ${forwarded.tokens.length} callers`,
  figures: [
    { what: 'forwarded', unit: 'µs', better: 'lower', targets: [{ against: fastify, must: 1.1, aim: 1.6 }] },
    { what: 'from the cache', unit: 'µs', better: 'lower', targets: [{ against: bareHpm, must: 3.5, aim: 5 }] },
    {
      what: 'on the route of event streams',
      unit: 'µs',
      better: 'lower',
      targets: [{ against: bareHpm, must: 0.9, aim: 1 }],
    },
    {
      what: 'upload of 100 KB',
      unit: 'µs',
      better: 'lower',
      targets: [{ against: bareHpm, must: 0.9, aim: 1 }],
    },
    { what: 'forwarded by HTTP/2, by the others by HTTP/1.1', unit: 'µs', better: 'lower', targets: [] },
  ],
  rounds: 7,
  prepare: async (quick) => {
    installRivals((line) => console.error(line));
    const folder = mkdtempSync(join(tmpdir(), 'grapevine-bench-'));
    const upstream = await startUpstream(folder);
    const url = `http://127.0.0.1:${upstream.port}`;
    const proxies = [
      await startGateway(url, folder),
      await startBareHpm(bareHpm, url, folder),
      await startFastify(fastify, url, folder),
      ...(quick ? [] : [await startNginxProxy('nginx, bare', url, folder)]),
    ];
    const [ours, ...others] = proxies.map((proxy) => measured(proxy, join(folder, 'load.lua'), quick));
    if (ours === undefined) throw new Error('Expected at least one contender.');
    for (const load of [forwarded, kept, streamed]) await ours.warm(load);
    await ours.http2Cost(forwarded);
    for (const other of others) await other.warm(forwarded);
    const costs = [
      () => ours.cost(forwarded),
      () => ours.cost(kept),
      () => ours.cost(streamed),
      () => ours.cost(uploaded),
      () => ours.http2Cost(forwarded),
    ];
    const uploads = 3;
    return {
      parts: costs.length,
      contenders: [
        { name: ours.name, run: async (part) => [(await costs[part]?.()) ?? Number.NaN] },
        ...others.map(({ name, cost }): Contender => {
          // The others forward all kinds of reads alike.
          let read = Number.NaN;
          return {
            name,
            run: async (part) => {
              if (part === 0) read = await cost(forwarded);
              return [part === uploads ? await cost(uploaded) : read];
            },
          };
        }),
      ],
      close: async () => {
        for (const { child } of [...proxies, upstream]) child.kill();
        rmSync(folder, { recursive: true });
      },
    };
  },
};

interface MeasuredProxy {
  readonly name: string;
  warm(load: Load): Promise<void>;
  /** CPU time per request, in microseconds. */
  cost(load: Load): Promise<number>;
  http2Cost(load: Load): Promise<number>;
}

function measured(proxy: ProxyProcess, script: string, quick: boolean): MeasuredProxy {
  return {
    name: proxy.name,
    warm: (load) => warmUp(proxy, load, script, quick ? quickWarmUpRequests : undefined),
    cost: async (load) => (await putLoad(proxy, load, script)).cpuPerRequest,
    http2Cost: async (load) => (await putHttp2Load(proxy, load)).cpuPerRequest,
  };
}
