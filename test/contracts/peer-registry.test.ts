import assert from 'node:assert/strict';
import { rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { StaticRegistry } from '@grapevine/cluster-node/network/registry/static-registry.ts';
import { DnsRegistry } from '@grapevine/shared/registry/dns-registry.ts';
import { FileRegistry } from '@grapevine/shared/registry/file-registry.ts';
import { type PeerAddress, parsePeerAddress } from '@grapevine/shared/registry/peer-address.ts';
import { parseSearchRules } from '@grapevine/shared/registry/resolver-rules.ts';
import { recordingLog } from '../fixtures/recording-log.ts';
import { DnsServer } from '../fixtures/servers/dns-server.ts';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';
import { until } from '../fixtures/until.ts';
import { changingRegistryContract, type RegistryFixture, registryContract } from './peer-registry.contract.ts';

registryContract('static', async (_t, peers) => new StaticRegistry(peers));

registryContract('file', async (t, peers) => (await openFile(t, peers)).registry);
changingRegistryContract('file', openFile);

registryContract('DNS, SRV', async (t, peers) => (await openSrv(t, peers)).registry);
changingRegistryContract('DNS, SRV', openSrv);
changingRegistryContract('DNS, A', openAddresses);

const gossipPort = 7_201;

async function openSrv(t: TestContext, peers: readonly string[]): Promise<RegistryFixture> {
  const name = '_gossip._udp.grapevine.test';
  return openDns(t, peers, { name }, (lines) => lines);
}

async function openAddresses(t: TestContext, peers: readonly string[]): Promise<RegistryFixture> {
  const hostOf = (peer: string): string => peer.replace(`:${gossipPort}`, '');
  return openDns(t, peers, { name: 'grapevine.test', port: gossipPort }, (lines) => lines.map(hostOf));
}

async function openDns(
  t: TestContext,
  peers: readonly string[],
  question: { readonly name: string; readonly port?: number },
  recordsOf: (peers: readonly string[]) => readonly string[],
): Promise<RegistryFixture> {
  const server = await DnsServer.open();
  t.after(() => server[Symbol.asyncDispose]());
  const write = async (lines: readonly string[]): Promise<void> => {
    server.failure = undefined;
    server.zone = new Map([[question.name, recordsOf(lines)]]);
  };
  await write(peers);
  const { log, lines } = recordingLog();
  const servers = [server.address];
  const registry = await DnsRegistry.open({ ...question, family: 4, intervalMs: 20, servers, logger: log });
  t.after(() => registry.stop());
  const corruption = [
    {
      reason: /ESERVFAIL/,
      make: async () => {
        server.failure = 'servfail' as const;
      },
    },
    { reason: /ENODATA/, make: () => write([]) },
    {
      reason: /ENOTFOUND/,
      make: async () => {
        server.zone = new Map();
      },
    },
    { reason: /IP address of one machine/, make: () => write(['127.0.0.9:7201', '224.0.0.1:7201']) },
    {
      reason: /EBADRESP|ETIMEOUT/,
      make: async () => {
        server.failure = 'garbage' as const;
      },
    },
  ];
  return { registry, write, corruption, logged: lines };
}

test('DNS, AAAA: a node that listens on IPv6 uses IPv6 addresses', async (t) => {
  const server = await DnsServer.open();
  t.after(() => server[Symbol.asyncDispose]());
  const name = 'grapevine.test';
  server.zone = new Map([[name, ['127.0.0.1', '2001:db8:0:0:0:0:0:1']]]);
  const { log } = recordingLog();
  const options = { name, port: gossipPort, intervalMs: 60_000, servers: [server.address], logger: log };
  const registry = await DnsRegistry.open({ ...options, family: 6 });
  t.after(() => registry.stop());
  assert.deepEqual(registry.peers(), [{ host: '2001:db8::1', port: gossipPort }]);
  const both = await DnsRegistry.open({ ...options, family: 'both' });
  t.after(() => both.stop());
  assert.equal(both.peers().length, 2);
});

test('DNS: a name is looked up in the search list, after the unchanged name if it has enough dots', async (t) => {
  const server = await DnsServer.open();
  t.after(() => server[Symbol.asyncDispose]());
  const { log } = recordingLog();
  let ndots = 1;
  const searchRules = async () => ({ domains: ['absent.test', 'svc.test'], ndots });
  const options = { intervalMs: 60_000, servers: [server.address], family: 4, searchRules, logger: log } as const;
  const peersAt = async (name: string, port?: number): Promise<readonly PeerAddress[]> => {
    const registry = await DnsRegistry.open({ ...options, name, port });
    t.after(() => registry.stop());
    return registry.peers();
  };
  server.zone = new Map([
    ['nodes.svc.test', ['127.0.0.1']],
    ['nodes.test', ['127.0.0.2']],
    ['nodes.test.svc.test', ['127.0.0.3']],
    ['_gossip._udp.nodes.svc.test', ['127.0.0.4:7201 20 5', '127.0.0.5:7201 10 0']],
  ]);
  assert.deepEqual(await peersAt('nodes', gossipPort), [{ host: '127.0.0.1', port: gossipPort }]);
  assert.deepEqual(await peersAt('nodes.test', gossipPort), [{ host: '127.0.0.2', port: gossipPort }]);
  assert.deepEqual(await peersAt('nodes.', gossipPort), []);
  assert.deepEqual(await peersAt('_gossip._udp.nodes'), [
    { host: '127.0.0.5', port: gossipPort, priority: 10, weight: 0 },
    { host: '127.0.0.4', port: gossipPort, priority: 20, weight: 5 },
  ]);
  ndots = 5;
  server.zone = new Map([...server.zone, ['_gossip._udp.nodes', ['127.0.0.6:7201']]]);
  assert.deepEqual(await peersAt('nodes.test', gossipPort), [{ host: '127.0.0.3', port: gossipPort }]);
  assert.equal((await peersAt('_gossip._udp.nodes'))[0]?.host, '127.0.0.5');
});

test('DNS: a failure for the name in use does not lead to the same name in a later domain', async (t) => {
  for (const inUse of ['nodes', 'nodes.own.test']) {
    const server = await DnsServer.open();
    t.after(() => server[Symbol.asyncDispose]());
    const later = ['nodes.other.test', ['127.0.0.2']] as const;
    server.zone = new Map<string, readonly string[]>([[inUse, ['127.0.0.1']], later]);
    // A domain that has never had the name does not end the search.
    server.failingName = 'nodes.broken.test';
    const { log, lines } = recordingLog();
    const searchRules = async () => ({ domains: ['broken.test', 'own.test', 'other.test'], ndots: 0 });
    const options = { intervalMs: 20, servers: [server.address], family: 4, searchRules, logger: log } as const;
    const registry = await DnsRegistry.open({ ...options, name: 'nodes', port: gossipPort });
    t.after(() => registry.stop());
    const hasMoved = (): boolean => registry.peers()[0]?.host === '127.0.0.2';
    server.failingName = inUse;
    await until('a query has ended', () => hasMoved() || lines.some((line) => line.includes('ESERVFAIL')), 60_000);
    assert.deepEqual(registry.peers(), [{ host: '127.0.0.1', port: gossipPort }], inUse);
    server.failingName = undefined;
    server.zone = new Map([later]);
    await until('the name is found in the later domain', hasMoved, 60_000);
    await registry.stop();
  }
});

test('DNS, SRV: an address with several records has the priority of the best', async (t) => {
  const { registry } = await openSrv(t, ['127.0.0.4:7201 10 5', '127.0.0.5:7201 20 0', '127.0.0.4:7201 30 1']);
  assert.deepEqual(registry.peers(), [
    { host: '127.0.0.4', port: gossipPort, priority: 10, weight: 5 },
    { host: '127.0.0.5', port: gossipPort, priority: 20, weight: 0 },
  ]);
});

test('a host is refused if a URL cannot contain it, or would take it for another address', () => {
  for (const host of ['127.0.0.256', '127.0.0.1.5', 'node.1', '2130706433', '0x7f.1', '127.0.0.010', '127.0.0.1.']) {
    assert.throws(() => parsePeerAddress(`${host}:80`, 'the test'), { code: 'CONFIG_INVALID' }, host);
  }
  for (const host of ['Node_1.test.', '1.node', '127-0-0-1.pod', '3f2a81c07b11']) {
    assert.deepEqual(parsePeerAddress(`${host}:80`, 'the test'), { host, port: 80 });
  }
});

test("the system's search list is the last one in its file", () => {
  const domainsIn = (text) => parseSearchRules(text, 'machine', {}).domains;
  assert.deepEqual(domainsIn('nameserver 127.0.0.1\n'), []);
  assert.deepEqual(domainsIn('domain a.test\nsearch  b.test. c.test\noptions ndots:5\n'), ['b.test', 'c.test']);
});

async function openFile(t: TestContext, peers: readonly string[]): Promise<RegistryFixture> {
  const directory = await temporaryFolder();
  t.after(() => directory[Symbol.asyncDispose]());
  const path = join(directory.path, 'peers');
  const text = (lines: readonly string[]): string => lines.map((line) => `${line} # a peer\n`).join('\n');
  const write = async (lines: readonly string[]): Promise<void> => {
    await writeFile(`${path}.new`, text(lines));
    await rename(`${path}.new`, path);
  };
  await write(peers);
  const { log, lines } = recordingLog();
  const registry = await FileRegistry.open({ path, logger: log, pollMs: 20 });
  t.after(() => registry.stop());
  const corruption = [
    { reason: /expected a line break at the end/, make: () => writeFile(path, '127.0.0.2:7202\n127.0.0.2:72') },
    {
      reason: /peers:2: found \\"127.0.0.2\\", expected host:port/,
      make: () => writeFile(path, '127.0.0.2:1\n127.0.0.2\n'),
    },
    { reason: /peers:1: expected weight=0 to/, make: () => writeFile(path, '127.0.0.2:1 weight=65536\n') },
    { reason: /found no peers/, make: () => writeFile(path, '') },
    { reason: /more than 1048576 bytes/, make: () => writeFile(path, '#'.repeat(1024 * 1024 + 1)) },
    { reason: /ENOENT/, make: () => rm(path) },
  ];
  return { registry, write, corruption, logged: lines };
}
