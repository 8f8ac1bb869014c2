/** `grapevine up --single`: the same cluster as `grapevine up`, in one process, and from the same data directory. */
import assert from 'node:assert/strict';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { isAlive } from '../../../fixtures/is-alive.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { MobileClient, request, WebClient } from '../../clients.ts';
import { type Cluster, startCluster, stopCluster } from '../../cluster.ts';
import { grapevine } from '../../command.ts';
import { scrape } from '../../metrics.ts';
import { nodeApis, untilRootsEqual } from '../../node-api.ts';

const topic = 'kept';
/** The process is for small servers. It takes 145 MB. */
const maxBytes = 200_000_000;
/** Ends a service's work with an error that it does not handle, as a bug would. */
const bug = 'process.on("SIGUSR2", () => { throw new Error("a bug"); });';
const failOnSignal = `--import data:text/javascript,${encodeURIComponent(bug)}`;

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
let dataDir: string;
let cluster: Cluster;
const published = new Map<string, string>();

before(async () => {
  ({ path: dataDir } = resources.use(await temporaryFolder()));
  // The directory's first run has a process for each service.
  cluster = resources.adopt(await startCluster({ dataDir, nodes: 1 }), stopCluster);
  await publish();
  await cluster.stop();
  await start();
});

async function start(options: { readonly nodes?: number } = {}): Promise<void> {
  const environment = { NODE_OPTIONS: failOnSignal };
  const { basePort } = cluster;
  cluster = resources.adopt(
    await startCluster({ dataDir, basePort, single: true, environment, ...options }),
    stopCluster,
  );
}

async function publish(): Promise<void> {
  const body = `message ${published.size}`;
  const { id } = await new WebClient(cluster.gateway, cluster.tokens.web).publish({ topic, body });
  published.set(id, body);
}

async function checkNothingLost(): Promise<void> {
  const client = new MobileClient(cluster.gateway, cluster.tokens.mobile);
  for (const [id, body] of published) assert.equal((await client.message(id))?.body, body);
}

test('one process serves everything, also what several processes stored before', async () => {
  const { processes } = await cluster.readFile();
  assert.deepEqual(
    processes.map(({ name, pid }) => [name, pid]),
    ['node-1', 'bff-web', 'bff-mobile', 'bff-service', 'gateway'].map((name) => [name, cluster.supervisorPid]),
  );
  await publish();
  await checkNothingLost();
  assert.equal((await request(`${cluster.gateway}/console/`)).status, 200);
  const status = await grapevine('status', '--data-dir', dataDir);
  assert.match(status.stdout, /^equal: /);
  assert.equal(status.ending, 0, status.stderr);
});

test('each service serves its own metrics under its own name, and together they take little memory', async () => {
  for (const [name, text] of await scrape(cluster)) {
    const services = new Set([...text.matchAll(/service="([^"]+)"/g)].map(([, service]) => service));
    assert.deepEqual([...services], [name === 'node-1' ? 'cluster-node' : name]);
    const [, bytes] = /^process_resident_memory_bytes\{[^}]*\} (\d+)$/m.exec(text) ?? [];
    assert.ok(Number(bytes) < maxBytes, `the process takes ${bytes} bytes`);
  }
});

test('a crash of one service ends the process with an error, and the next start has every message', async () => {
  await publish();
  cluster.signalSupervisor('SIGUSR2');
  assert.equal(await cluster.ended, 1);
  assert.match(await cluster.errors(), /^grapevine: [^\n]*Error: a bug\n/);
  await start({ nodes: 2 });
  await checkNothingLost();
});

test('after SIGKILL no process is left, and the next start runs every node of the directory', async () => {
  await publish();
  await untilRootsEqual(nodeApis(cluster));
  const { processes } = await cluster.readFile();
  cluster.signalSupervisor('SIGKILL');
  assert.equal(await cluster.ended, 'SIGKILL');
  assert.ok(!processes.some(({ pid }) => isAlive(pid)));
  // Now only the second node has the messages.
  await rm(join(dataDir, 'node-1'), { recursive: true });
  await start();
  await checkNothingLost();
  assert.equal(await cluster.stop(), 0, await cluster.errors());
  assert.equal(await cluster.errors(), '');
});
