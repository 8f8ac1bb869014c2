import assert from 'node:assert/strict';
import { mkdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { identityHeader } from '@grapevine/shared/contracts/headers.ts';
import { IdentitySigner } from '@grapevine/shared/identity/identity.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { Agent, fetch } from 'undici';
import { CertificateAuthority } from '../../fixtures/certificates.ts';
import { readIdentityKey } from '../../fixtures/key-files.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { until } from '../../fixtures/until.ts';
import { MobileClient, request, WebClient } from '../clients.ts';
import { type Cluster, startCluster, stopCluster } from '../cluster.ts';
import { grapevine } from '../command.ts';
import { Publisher } from '../failures/crash/publishers.ts';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
let cluster: Cluster;
let authority: CertificateAuthority;

before(async () => {
  const { path } = resources.use(await temporaryFolder());
  const certificates = join(path, 'certificates');
  await mkdir(certificates);
  authority = new CertificateAuthority(certificates, 'authority');
  const files = JSON.stringify(authority.issue('process'));
  const environment = {
    GRAPEVINE_NODE__TLS: files,
    GRAPEVINE_BFF_WEB__TLS: files,
    GRAPEVINE_BFF_MOBILE__TLS: files,
    GRAPEVINE_BFF_SERVICE__TLS: files,
  };
  cluster = resources.adopt(await startCluster({ dataDir: join(path, 'data'), environment }), stopCluster);
});

test('a cluster whose nodes and BFFs want certificates works through both APIs, also while certificates change', async () => {
  assert.ok(cluster.nodes.every(({ http }) => http.startsWith('https:')));
  const { gateway, tokens } = cluster;
  const enough = new AbortController();
  const clients = { web: new WebClient(gateway, tokens.web), mobile: new MobileClient(gateway, tokens.mobile) };
  const publishers = Object.entries(clients).map(
    ([name, client]) => new Publisher({ name, client, topic: 'tls', acks: 3, keyed: false }),
  );
  const running = publishers.map((publisher) => publisher.run(enough.signal));
  authority.issue('process');
  for (const name of ['node-1', 'node-2', 'node-3', 'bff-web', 'bff-mobile', 'bff-service', 'gateway']) {
    const log = join(cluster.dataDir, 'logs', `${name}.log`);
    const isRead = async (): Promise<boolean> => (await readFile(log, 'utf8')).includes('reloaded the certificates');
    await until(`${name} reads them again`, isRead, 60_000);
  }
  enough.abort();
  await Promise.all(running);
  for (const { name, accepted, failures } of publishers) {
    assert.deepEqual(failures, [], name);
    assert.ok(accepted.length > 0, name);
  }
  // The gateway calls this BFF by HTTP/2.
  const calls = await request(`${gateway}/grapevine.v1.Cluster/Consistency`, { token: tokens.operator, json: {} });
  assert.partialDeepStrictEqual(calls, { status: 200, body: { nodes: [{ reachable: true }, {}, {}] } });
  // A node that comes back is called over new connections, with the new certificates on both sides.
  await cluster.killAndAwait('node-1');
  for (const client of Object.values(clients)) {
    const isHeldByAll = async (): Promise<boolean> =>
      (await client.publish({ topic: 'tls', body: 'last', acks: 3, timeoutMs: 2_000 })).heldBy === 3;
    await until('all three hold a message', isHeldByAll, 30_000);
  }
});

test('a BFF refuses callers without a certificate, except for health checks and metrics', async () => {
  const identity = new IdentitySigner(
    readIdentityKey(join(cluster.dataDir, 'secrets/edge.key'), 'edge-identity'),
    'bff',
    systemClock,
  ).sign({ subject: 'someone', scopes: ['messages:read'] });
  const ca = await readFile(authority.caFile, 'utf8');
  const agent = new Agent({ connect: { ca } });
  for (const [name, path] of [
    ['bff-web', '/web/graphql?query={__typename}'],
    ['bff-mobile', '/mobile/v1/topics'],
    ['bff-service', '/grapevine.v1.Messages/List?encoding=json&message={}'],
  ] as const) {
    const { http } = await cluster.process(name);
    assert.match(http, /^https:/);
    const get = (resource: string) =>
      fetch(`${http}${resource}`, { dispatcher: agent, headers: { [identityHeader]: identity } });
    const refused = await get(path);
    assert.equal(refused.status, 503);
    assert.match(
      await refused.text(),
      /INTERNAL_AUTH_FAILED.*certificate is missing|certificate is missing.*INTERNAL_AUTH_FAILED/,
    );
    assert.equal((await get('/metrics')).status, 200);
  }
  await agent.close();
});

test('an operator sees that the nodes agree, and nodes compare themselves with each other', async () => {
  const status = await grapevine('status', '--json', '--data-dir', cluster.dataDir);
  assert.equal(status.ending, 0, status.stderr);
  const compared = await grapevine('compare', 'node-1', 'node-3', '--data-dir', cluster.dataDir);
  assert.equal(compared.ending, 0, compared.stderr);
  assert.equal(await cluster.stop(), 0, await cluster.errors());
  assert.deepEqual(await cluster.fatalLogLines(), []);
});
