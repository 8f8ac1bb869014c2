/**
 * Processes of release 0.2.0 do not run beside ours, so its whole cluster is stopped for the upgrade. Its data and its
 * client library have to work afterwards. Each test continues with the cluster of the test before.
 */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { connect, type Grapevine } from '@grapevine/client/connect.ts';
import { scopes } from '@grapevine/shared/contracts/scopes.ts';
import { root } from '../../../../tools/runner/test-files.ts';
import { releasedCheckout } from '../../../fixtures/released-checkout.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../fixtures/until.ts';
import { request } from '../../clients.ts';
import { grapevine } from '../../command.ts';
import { untilRootsEqual } from '../../node-api.ts';
import {
  publishAndRead,
  replicateAndErase,
  type Target,
  untilBffsRespond,
  useGrpc,
  useLibrary,
  useWebSocket,
  workOnQueue,
} from './features.ts';
import { MixedCluster } from './mixed-cluster.ts';

const released = releasedCheckout('0.2.0');
const releasedLibrary = await import(join(released, 'client/src/connect.ts'));
const layers = [['node-1', 'node-2', 'node-3'], ['bff-web', 'bff-mobile', 'bff-service'], ['gateway']];
/** Deadline for one feature on a busy machine, in milliseconds. */
const checkMs = 90_000;

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
let cluster: MixedCluster;
let target: Target;
let client: Grapevine;
/** What release 0.2.0 has stored. */
let stored: { messages: unknown[]; done: string; dead: string; waiting: string };

const clientBy = (library) =>
  resources.adopt(library({ url: target.gateway, token: target.token }), (one) => one.close());
const messagesAt = (node) => node.topic('history');

/** Works until the group has no unsettled jobs, and returns the bodies of those that it got. */
async function workOff(worker: Grapevine, group: string): Promise<unknown[]> {
  const queue = worker.queue(group);
  const done = new AbortController();
  const bodies: unknown[] = [];
  const handle = ({ body }) => {
    bodies.push(body);
    if (body === 'bad') throw new releasedLibrary.JobRejected('no paper');
    return body;
  };
  const working = queue.work(handle, { signal: done.signal });
  await until('the group has settled its jobs', async () => (await queue.inspect()).depth === 0, checkMs);
  done.abort();
  await working;
  return bodies;
}

before(async () => {
  const { path: dataDir } = resources.use(await temporaryFolder());
  cluster = resources.use(await MixedCluster.create(dataDir));
  for (const layer of layers) await Promise.all(layer.map((name) => cluster.run(name, released)));
  const { stdout } = await grapevine(
    'token',
    '--subject',
    'operator',
    '--scope',
    scopes.join(' '),
    '--data-dir',
    dataDir,
  );
  target = { gateway: cluster.gateway, token: stdout.trim(), nodes: cluster.nodes };
  await untilBffsRespond(target);

  const old = clientBy(releasedLibrary.connect);
  await useLibrary(old, 'history');
  await replicateAndErase(target, 'erased');
  await old.queue('reports').define({ ordered: true, maxAttempts: 7 });
  const add = async (body) =>
    (await old.publish('reports', body, { key: 'one', headers: { 'keep-result': 'true' }, acks: 3 })).id;
  const [done, dead] = [await add('good'), await add('bad')];
  await workOff(old, 'reports');
  await old.queue('reports').define({ paused: true });
  const waiting = await add('waiting');
  old.close();
  await untilRootsEqual(cluster.nodes);
  stored = { messages: await messagesAt(cluster.nodes[0]), done, dead, waiting };

  for (const name of layers.flat().toReversed()) await cluster.stop(name);
  for (const layer of layers) await Promise.all(layer.map((name) => cluster.run(name, root)));
  await untilBffsRespond(target);
  client = clientBy(connect);
});

test('every node has the messages, and those that were erased stay so', async () => {
  assert.equal(stored.messages.length, 3);
  for (const node of cluster.nodes) {
    assert.deepEqual([await messagesAt(node), await node.topic('erased')], [stored.messages, []], node.name);
  }
});

test('a group keeps its settings and its progress, and its jobs have ended without results', async () => {
  const queue = client.queue('reports');
  await assert.rejects(queue.job(stored.dead).result(), { state: 'dead', reason: 'no paper' });
  await assert.rejects(queue.job(stored.done).result(), { state: 'done', reason: /No result was recorded/ });
  const { body } = await request(`${target.gateway}/mobile/v1/queues/reports`, { token: target.token });
  const unsettled = [{ id: stored.waiting }];
  assert.partialDeepStrictEqual(body, { ordered: true, maxAttempts: 7, paused: true, deadLetters: 1, unsettled });
  await queue.define({ paused: false });
  assert.deepEqual(await workOff(client, 'reports'), ['waiting']);
});

for (const [name, use] of Object.entries({
  'REST and GraphQL': (topic) => publishAndRead(target, topic),
  WebSockets: (topic) => useWebSocket(target, topic),
  'gRPC calls': (topic) => useGrpc(target, topic),
  'replication and erasure': (topic) => replicateAndErase(target, topic),
  'messages of the old library': (topic) => useLibrary(clientBy(releasedLibrary.connect), topic),
  'queues of the old library': (topic) => workOnQueue(clientBy(releasedLibrary.connect), topic),
})) {
  test(`${name} work`, { timeout: checkMs }, () => use(name.replaceAll(' ', '-')));
}

test('an old worker settles a job without a result', { timeout: checkMs }, async () => {
  const job = await client.queue('silent').add('good', { acks: 3 });
  await workOff(clientBy(releasedLibrary.connect), 'silent');
  assert.equal(await job.result(), undefined);
});

test('an old worker loses a job that is cancelled', async () => {
  const add = (body) => client.queue('cancelled').add(body, { acks: 3 });
  const [running, waiting] = [await add('running'), await add('waiting')];
  const old = clientBy(releasedLibrary.connect);
  const signals = [];
  const hang = ({ signal }) =>
    new Promise((resolve) => signals.push(signal) && signal.addEventListener('abort', resolve));
  const working = old.queue('cancelled').work(hang, { onLeaseLost: () => undefined });
  await until('the old worker has a job', () => signals.length > 0);
  assert.deepEqual([await waiting.cancel(), await running.cancel()], [true, true]);
  await until('it has lost the job', () => signals[0].aborted, 60_000);
  old.close();
  await working;
});

test('all roots are equal, and no process logged an error', async () => {
  await untilRootsEqual(cluster.nodes);
  assert.deepEqual(cluster.errors, []);
});
