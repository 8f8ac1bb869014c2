/**
 * Prints the address that a `DnsRegistry` finds before and after the system gets another name server. It needs a
 * network of its own. Its argument is the file that is mounted as /etc/resolv.conf.
 */
import { writeFile } from 'node:fs/promises';
import process from 'node:process';
import { DnsRegistry } from '@grapevine/shared/registry/dns-registry.ts';
import { recordingLog } from '../fixtures/recording-log.ts';
import { DnsServer } from '../fixtures/servers/dns-server.ts';

const [resolvConf = ''] = process.argv.slice(2);

await using first = await DnsServer.open(53);
await using second = await DnsServer.open(53, '127.0.0.2');
first.zone = new Map([['api.test', ['127.0.1.1']]]);
second.zone = new Map([['api.test', ['127.0.1.2']]]);

const options = { name: 'api.test', port: 1, intervalMs: 60_000, logger: recordingLog().log };
const registry = await DnsRegistry.open({ ...options, family: 4 });
const before = registry.peers();
await writeFile(resolvConf, 'nameserver 127.0.0.2\n');
await registry.refresh();
process.stdout.write(JSON.stringify([...before, ...registry.peers()].map(({ host }) => host)));
await registry.stop();
