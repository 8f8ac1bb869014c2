import { once } from 'node:events';
import { renameSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import { join } from 'node:path';
import { lastingPort } from '../../fixtures/lasting-port.ts';
import { DnsServer } from '../../fixtures/servers/dns-server.ts';
import type { Reply } from '../bad-instance/cases.ts';
import { healthPath } from '../bad-instance/service.ts';

export const usual: Reply = { status: 200, afterMs: 10 };
export const dnsName = 'moving.bench.test';

/** The body of each response is the instance's address. */
export class Instance {
  readonly host: string;
  readonly port: number;
  passesChecks = true;
  /** `count`: the number of this call, from 1. */
  reply = (_count: number, _url: string): Reply => usual;
  /** When each call has arrived. */
  readonly callsAtMs: number[] = [];
  readonly #server: Server = createServer({ keepAliveTimeout: 0 }, (request, response) => {
    const { url = '' } = request.resume();
    if (url === healthPath) return void response.writeHead(this.passesChecks ? 200 : 503).end();
    const { status, afterMs } = this.reply(this.callsAtMs.push(performance.now()), url);
    setTimeout(() => response.writeHead(status).end(this.address), afterMs);
  });

  constructor(host: string, port: number) {
    this.host = host;
    this.port = port;
  }

  get address(): string {
    return `${this.host}:${this.port}`;
  }

  async start(): Promise<void> {
    await once(this.#server.listen(this.port, this.host), 'listening');
  }

  stop(): void {
    this.#server.close().closeAllConnections();
  }
}

type Pair = readonly [Instance, Instance];

/** The services of all cases, for one proxy. */
export interface Site {
  readonly folder: string;
  readonly dns: DnsServer;
  /** Three old instances, each with the one that replaces it. */
  readonly rolling: readonly Pair[];
  /** Each has the instance that runs from the start, and the new one. */
  readonly pairs: Readonly<Record<'moving' | 'canary' | 'failing' | 'cold' | 'sticky', Pair>>;
}

export async function openSite(folder: string, opened: AsyncDisposableStack): Promise<Site> {
  const pair = async (newHost = '127.0.0.1'): Promise<Pair> => {
    const old = new Instance('127.0.0.1', await lastingPort());
    const both = [old, new Instance(newHost, newHost === old.host ? await lastingPort() : old.port)] as const;
    for (const instance of both) opened.defer(() => instance.stop());
    await old.start();
    return both;
  };
  const rolling = [await pair(), await pair(), await pair()];
  const [moving, canary, failing] = [await pair('127.0.0.2'), await pair(), await pair()];
  const pairs = { moving, canary, failing, cold: await pair(), sticky: await pair() };
  await Promise.all([moving, canary, failing, pairs.sticky].map(([, second]) => second.start()));
  const dns = opened.use(await DnsServer.open());
  dns.ttlSeconds = 1;
  dns.zone = new Map([[dnsName, [moving[0].host]]]);
  const olds = rolling.map(([old]) => old);
  list(folder, 'rolling', olds);
  list(folder, 'cold', [pairs.cold[0]]);
  return { folder, dns, rolling, pairs };
}

/** Writes the file from which our gateway reads the instances of a service. */
export function list(folder: string, name: string, instances: Iterable<Instance>): void {
  writeFileSync(join(folder, 'new'), Array.from(instances, ({ address }) => `${address}\n`).join(''));
  renameSync(join(folder, 'new'), join(folder, name));
}
