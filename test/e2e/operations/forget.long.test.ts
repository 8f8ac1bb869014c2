import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { IdentitySigner } from '@grapevine/shared/identity/identity.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { freeBasePort } from '../../fixtures/free-base-port.ts';
import { readIdentityKey } from '../../fixtures/key-files.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { until } from '../../fixtures/until.ts';
import { MobileClient } from '../clients.ts';
import { type Cluster, startCluster, stopCluster } from '../cluster.ts';
import { grapevine } from '../command.ts';
import { inTurn, NodeApi, nodeApis } from '../node-api.ts';
import { NodeFamily, type NodeProcess } from '../node-process.ts';

/** Short, so that a lost node soon counts as dead. */
const gossip = { GRAPEVINE_NODE__GOSSIP__SUSPECT_AFTER_MS: '500', GRAPEVINE_NODE__GOSSIP__DEAD_AFTER_MS: '500' };

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
let cluster: Cluster;
let family: NodeFamily;

before(async () => {
  const { path: dataDir } = resources.use(await temporaryFolder());
  cluster = resources.adopt(await startCluster({ dataDir, nodes: 2, single: true, environment: gossip }), stopCluster);
  family = resources.use(await NodeFamily.create({ dataDir: join(dataDir, 'more'), basePort: await freeBasePort(3) }));
});

/** Starts a third node on another "machine", which the supervisor does not restart. */
async function startThird(): Promise<NodeProcess> {
  const { udp } = await cluster.process('node-1');
  return family.start(3, {
    GRAPEVINE_SECRETS__CLUSTER_KEY_FILE: join(cluster.dataDir, 'secrets/cluster.key'),
    GRAPEVINE_NODE__SEEDS: JSON.stringify([udp]),
    ...gossip,
  });
}

const run = (...args: readonly string[]) => grapevine(...args, '--data-dir', cluster.dataDir);

async function stateOfThird(): Promise<readonly (string | undefined)[]> {
  const lists = await Promise.all(nodeApis(cluster).map((node) => node.members()));
  return lists.map((members) => members.find(({ name }) => name === 'node-3')?.state);
}

const untilThirdIs = (state: string | undefined) =>
  until(`node-3 is ${state}`, async () => (await stateOfThird()).every((found) => found === state));

test('a lost node is forgotten by every node and BFF, its messages stay, and it can return', async () => {
  const third = await startThird();
  await untilThirdIs('alive');
  const refused = await run('forget', 'node-3');
  assert.equal(refused.ending, 1, refused.stdout);
  assert.match(refused.stderr, /node-3 does not count as dead.*\[NODE_ALIVE\]/);

  const key = readIdentityKey(join(cluster.dataDir, 'secrets/cluster.key'), 'node-identity');
  const writer = new NodeApi('node-3', third.api.url, new IdentitySigner(key, 'node', systemClock));
  const { id } = await inTurn([writer]).publish({ topic: 'kept', body: 'on all three', acks: 3 });
  await third.end('SIGKILL');
  await untilThirdIs('dead');
  assert.equal((await run('status')).ending, 2);
  const forgotten = await run('forget', 'node-3');
  assert.equal(forgotten.ending, 0, forgotten.stderr);
  assert.equal(forgotten.stdout, 'node-3 is forgotten; other nodes have all messages that it reported\n');

  assert.deepEqual(await stateOfThird(), [undefined, undefined]);
  const status = await run('status');
  assert.deepEqual([status.ending, status.stdout.split('\n')[0]], [0, 'equal: all 2 replicas agree']);
  const mobile = new MobileClient(cluster.gateway, cluster.tokens.mobile);
  assert.equal((await mobile.message(id))?.body, 'on all three');

  await startThird();
  await untilThirdIs('alive');
  await until('all three agree', async () => (await run('status')).stdout.startsWith('equal: all 3 replicas agree'));
});
