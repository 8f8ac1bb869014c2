/** Services that listen on all addresses of their machine, as they do in containers. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkConfig } from '@grapevine/shared/config/load.ts';
import { freeBasePort } from '../../fixtures/free-base-port.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { MobileClient, WebClient } from '../clients.ts';
import { startCluster, stopCluster } from '../cluster.ts';
import { nodeApis, untilRootsEqual } from '../node-api.ts';
import { NodeFamily } from '../node-process.ts';

test('nodes on 0.0.0.0 and on :: find each other by the host that they advertise', async () => {
  await using directory = await temporaryFolder();
  await using family = await NodeFamily.create({ dataDir: directory.path, basePort: await freeBasePort(3) });
  const nodes = [
    await family.start(1, { GRAPEVINE_NODE__HOST: '0.0.0.0' }),
    await family.start(2, { GRAPEVINE_NODE__HOST: '::' }),
    await family.start(3, { GRAPEVINE_NODE__HOST: '[::]' }),
  ];
  for (const { api } of nodes) await api.publish({ messages: [{ topic: 'wildcard', body: api.name }] });
  await untilRootsEqual(nodes.map(({ api }) => api));
  for (const { api } of nodes) assert.equal((await api.topic('wildcard')).length, 3, api.name);
});

test('a whole cluster listens on all addresses', async () => {
  await using resources = new AsyncDisposableStack();
  const { path: dataDir } = resources.use(await temporaryFolder());
  const sections = ['NODE', 'BFF_WEB', 'BFF_MOBILE', 'BFF_SERVICE', 'GATEWAY'];
  const environment = Object.fromEntries(sections.map((section) => [`GRAPEVINE_${section}__HOST`, '::']));
  const cluster = resources.adopt(await startCluster({ dataDir, nodes: 2, single: true, environment }), stopCluster);
  const gateway = `http://127.0.0.1:${cluster.basePort}`;
  const { id } = await new WebClient(gateway, cluster.tokens.web).publish({ topic: 'wildcard', body: 'all' });
  await untilRootsEqual(nodeApis(cluster));
  assert.equal((await new MobileClient(gateway, cluster.tokens.mobile).message(id))?.body, 'all');
});

test('a host that this machine does not have is refused in one sentence', async () => {
  await using directory = await temporaryFolder();
  const basePort = await freeBasePort(1);
  // Addresses for documentation (RFC 5737): no machine has one.
  const environment = { GRAPEVINE_NODE__HOST: '203.0.113.7' };
  assert.deepEqual(checkConfig({ environment }).problems, []);
  await using family = await NodeFamily.create({ dataDir: directory.path, basePort, environment });
  assert.equal(
    await family.complaintsOf(1),
    `node-1: UDP port ${basePort + 101} on 203.0.113.7 (node-1 gossip) cannot be opened: this machine does not have this address. [CONFIG_INVALID]\n`,
  );
});
