import assert from 'node:assert/strict';
import { rename, writeFile } from 'node:fs/promises';
import { describe, test } from 'node:test';
import { upstream } from '@grapevine/shared/config/gateway/upstream-schema.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { recordingLog } from '@grapevine/test/fixtures/recording-log.ts';
import { DnsServer } from '@grapevine/test/fixtures/servers/dns-server.ts';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { pino } from 'pino';
import { Discovery } from './discovery.ts';

const log = pino({ level: 'silent' });

function byDns(name: string, server: DnsServer): ReturnType<typeof upstream.parse> {
  return upstream.parse({ kind: 'dns', name, port: 8080, servers: [server.address] });
}

const urlsOf = ({ instances }) => instances.list().map(({ url }) => url);
const named = (upstreams) => Object.entries(upstreams).map(([name, config]) => ({ name, config }));

test('several names are resolved in parallel', async () => {
  await using dns = await DnsServer.open();
  dns.zone = new Map([
    ['web.test', ['127.0.0.1']],
    ['mobile.test', ['127.0.0.2']],
  ]);
  dns.namesTogether = 2;
  using leases = new DisposableStack();
  const upstreams = { web: byDns('web.test', dns), mobile: byDns('mobile.test', dns) };
  const sources = await new Discovery(log).acquireAll(named(upstreams), leases);
  assert.deepEqual(urlsOf(sources[0]), ['http://127.0.0.1:8080']);
  assert.deepEqual(urlsOf(sources[1]), ['http://127.0.0.2:8080']);
});

test('an invalid file is rejected, whatever the others contain', async () => {
  await using dns = await DnsServer.open();
  dns.zone = new Map([['web.test', ['127.0.0.1']]]);
  using leases = new DisposableStack();
  const upstreams = {
    web: byDns('web.test', dns),
    mobile: upstream.parse({ kind: 'file', path: '/absent/instances' }),
  };
  const refused = (error: unknown): boolean => error instanceof GrapevineError && error.code === 'CONFIG_INVALID';
  await assert.rejects(new Discovery(log).acquireAll(named(upstreams), leases), refused);
});

// Only the lists are tested: nothing here could send anything to the addresses in them.
describe('a list with a link-local address changes nothing', () => {
  const linkLocal = '169.254.1.1:8080';
  const isRefused = (lines: readonly string[]): boolean =>
    lines.some((line) => line.includes('169.254.1.1 is a link-local'));

  test('in a file', async () => {
    await using directory = await temporaryFolder();
    const path = `${directory.path}/web`;
    await writeFile(path, '127.0.0.1:8080\n');
    const { log, lines } = recordingLog();
    using leases = new DisposableStack();
    const sources = await new Discovery(log).acquireAll(named({ web: upstream.parse({ kind: 'file', path }) }), leases);
    await writeFile(`${path}.new`, `127.0.0.2:8080\n${linkLocal}\n`);
    await rename(`${path}.new`, path);
    await until('the list is refused', () => isRefused(lines), 60_000);
    assert.deepEqual(urlsOf(sources[0]), ['http://127.0.0.1:8080']);
  });

  test('in SRV records', async () => {
    await using dns = await DnsServer.open();
    const name = '_web._tcp.grapevine.test';
    dns.zone = new Map([[name, ['127.0.0.1:8080']]]);
    const { log, lines } = recordingLog();
    using leases = new DisposableStack();
    const web = upstream.parse({ kind: 'dns', name, servers: [dns.address], intervalMs: 100 });
    const sources = await new Discovery(log).acquireAll(named({ web }), leases);
    dns.zone = new Map([[name, ['127.0.0.2:8080', linkLocal]]]);
    await until('the list is refused', () => isRefused(lines), 60_000);
    assert.deepEqual(urlsOf(sources[0]), ['http://127.0.0.1:8080']);
  });
});
