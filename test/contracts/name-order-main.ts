/** Prints the addresses that the system's resolver and a `DnsRegistry` find. It needs a network of its own. */
import { lookup } from 'node:dns/promises';
import process from 'node:process';
import { DnsRegistry } from '@grapevine/shared/registry/dns-registry.ts';
import { recordingLog } from '../fixtures/recording-log.ts';
import { DnsServer } from '../fixtures/servers/dns-server.ts';

const everywhere = ['api', 'api.dev', 'api.dev.svc'].flatMap((name) => [
  name,
  `${name}.own.test`,
  `${name}.other.test`,
]);
const zone = [...everywhere, 'public.example', 'late.dev.other.test', 'top'];
const names = ['api', 'api.dev', 'api.dev.', 'api.dev.svc', 'public.example', 'late.dev', 'top', 'only-here', 'absent'];

await using server = await DnsServer.open(53);
server.zone = new Map(zone.map((name, i) => [name, [`127.0.0.${i + 2}`]]));

const bySystem: Record<string, string[]> = {};
const byRegistry: Record<string, string[]> = {};
for (const name of names) {
  const addresses = await lookup(name, { family: 4, all: true }).catch(() => []);
  bySystem[name] = addresses.map(({ address }) => address);
  const options = { name, port: 1, intervalMs: 60_000, environment: process.env, logger: recordingLog().log };
  const registry = await DnsRegistry.open({ ...options, family: 4 });
  byRegistry[name] = registry.peers().map(({ host }) => host);
  await registry.stop();
}
process.stdout.write(JSON.stringify({ bySystem, byRegistry }));
