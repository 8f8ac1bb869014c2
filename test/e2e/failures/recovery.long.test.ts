import assert from 'node:assert/strict';
import { cp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { databaseDirectory } from '@grapevine/cluster-node/store/data-directory/database-identity.ts';
import { everything } from '@grapevine/cluster-node/store/keys.ts';
import { LmdbKeyValue } from '@grapevine/cluster-node/store/lmdb/lmdb-key-value.ts';
import { snapshotFolder } from '../../fixtures/snapshot-folder.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { type Cluster, startCluster, stopCluster } from '../cluster.ts';
import { grapevine } from '../command.ts';
import { inTurn, nodeApis, untilRootsEqual } from '../node-api.ts';

const topic = 'recovery';
const messagesPerLife = 30;

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
let dataDir: string;
let cluster: Cluster;
/** Ids of everything accepted in any life of the cluster. */
const accepted: string[] = [];
/** The log that each node wrote in the first life. */
let firstOrigins: ReadonlyMap<string, string>;

before(async () => {
  ({ path: dataDir } = resources.use(await temporaryFolder()));
  await start();
  await publish();
  await untilRootsEqual(nodeApis(cluster));
  firstOrigins = await origins();
  assert.equal(await cluster.stop(), 0);
});

async function start(): Promise<void> {
  cluster = resources.adopt(await startCluster({ dataDir, nodes: 3, single: true }), stopCluster);
}

async function publish(): Promise<void> {
  const nodes = inTurn(nodeApis(cluster));
  for (let number = 0; number < messagesPerLife; number++) {
    accepted.push((await nodes.publish({ topic, body: `message ${accepted.length}` })).id);
  }
}

async function origins(): Promise<Map<string, string>> {
  const roots = await Promise.all(nodeApis(cluster).map((node) => node.root()));
  return new Map(roots.map(({ node, origin }) => [node, origin]));
}

/** Every node holds every accepted message, and the operator sees that they agree. */
async function checkEverythingEverywhere(): Promise<void> {
  await untilRootsEqual(nodeApis(cluster));
  for (const node of nodeApis(cluster)) {
    const ids = (await node.topic(topic)).map(({ id }) => id);
    assert.deepEqual(new Set(ids), new Set(accepted), node.name);
    assert.equal(ids.length, accepted.length, node.name);
  }
  const { ending, stdout } = await grapevine('status', '--json', '--data-dir', dataDir);
  assert.equal(ending, 0, stdout);
}

function fsck(name: string, ...flags: readonly string[]) {
  return grapevine('fsck', '--json', ...flags, join(dataDir, name));
}

test('a node that lost its disk fetches all messages, and writes a new log', async () => {
  await snapshotFolder(join(dataDir, 'node-2'), join(dataDir, 'backup'));
  await rm(join(dataDir, 'node-3'), { recursive: true });
  await start();
  await publish();
  await checkEverythingEverywhere();
  const now = await origins();
  assert.equal(now.get('node-1'), firstOrigins.get('node-1'));
  assert.notEqual(now.get('node-3'), firstOrigins.get('node-3'));
  assert.equal(await cluster.stop(), 0);
});

test('a node that is restored from an old backup continues without a fork', async () => {
  await rm(join(dataDir, 'node-2'), { recursive: true });
  await cp(join(dataDir, 'backup'), join(dataDir, 'node-2'), { recursive: true });
  await start();
  await publish();
  await checkEverythingEverywhere();
  assert.equal((await origins()).get('node-2'), firstOrigins.get('node-2'));
  assert.equal(await cluster.stop(), 0);
  for (const name of ['node-1', 'node-2', 'node-3']) {
    const { ending, stdout } = await fsck(name);
    assert.equal(ending, 0, stdout);
  }
});

test('a node rebuilds lost views and trees from its own segments', async () => {
  const database = LmdbKeyValue.open(databaseDirectory(join(dataDir, 'node-1')), { readOnly: false });
  const lost = (['tiles', 'topics', 'postings'] as const).flatMap((table) =>
    Array.from(database.range(table, everything), ([key]) => ({ table, key: key.slice(), value: undefined })),
  );
  await database.write(lost);
  await database.close();
  assert.equal((await fsck('node-1')).ending, 1);
  const { ending, stdout } = await fsck('node-1', '--rebuild');
  assert.equal(ending, 0, stdout);
  assert.deepEqual(JSON.parse(stdout).problems, []);
  assert.equal((await fsck('node-1')).ending, 0);
  await start();
  await publish();
  await checkEverythingEverywhere();
  assert.equal(await cluster.stop(), 0);
});

test('fsck finds one altered message, and only where it is', async () => {
  await alter('node-1', 'message 7', 'massage 7');
  const { ending, stdout } = await fsck('node-1');
  assert.equal(ending, 1);
  assert.ok(JSON.parse(stdout).problems.length > 0, stdout);
  assert.equal((await fsck('node-2')).ending, 0);
});

/** Overwrites a text, wherever it is in the node's files, by another one of the same length. */
async function alter(node: string, text: string, replacement: string): Promise<void> {
  let changes = 0;
  for (const entry of await readdir(join(dataDir, node), { recursive: true, withFileTypes: true })) {
    if (!entry.isFile()) continue;
    const path = join(entry.parentPath, entry.name);
    const bytes = await readFile(path);
    for (let at = bytes.indexOf(text); at !== -1; at = bytes.indexOf(text, at + 1)) {
      bytes.write(replacement, at);
      changes += 1;
    }
    await writeFile(path, bytes);
  }
  assert.ok(changes > 0, `${text} is in no file of ${node}`);
}
