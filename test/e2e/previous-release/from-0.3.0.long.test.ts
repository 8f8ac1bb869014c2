/**
 * A rolling upgrade from release 0.3.0, and the way back in the same order, so that every layer runs before both
 * versions of the layer below. One application publishes and subscribes all the time. Each step continues with the
 * cluster of the step before.
 */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { setInterval as ticks } from 'node:timers/promises';
import { connect, type Grapevine } from '@grapevine/client/connect.ts';
import { scopes } from '@grapevine/shared/contracts/scopes.ts';
import { lastingPort } from '../../fixtures/lasting-port.ts';
import { releasedCheckout } from '../../fixtures/released-checkout.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { until } from '../../fixtures/until.ts';
import { root } from '../../runner/test-files.ts';
import { grapevine } from '../command.ts';
import { untilRootsEqual } from '../node-api.ts';
import {
  controlJobs,
  limitGroup,
  postAndRevoke,
  publishAndRead,
  replicateAndErase,
  type Target,
  tryPresence,
  untilBffsRespond,
  useGrpc,
  useLibrary,
  useWebSocket,
  workOnQueue,
} from './features.ts';
import { MixedCluster } from './mixed-cluster.ts';

/**
 * Deadline for one feature on a busy machine, in milliseconds: a subscription that misses a message would wait for
 * ever.
 */
const checkMs = 90_000;
const nodes = ['node-1', 'node-2', 'node-3'];
const bffs = ['bff-web', 'bff-mobile', 'bff-service'];
const steps = [
  ['one new node beside two old ones', 'new', ['node-1']],
  ['old BFFs on new nodes', 'new', ['node-2', 'node-3']],
  ['an old gateway before new BFFs', 'new', bffs],
  ['only new processes', 'new', ['gateway']],
  ['two old nodes beside a new one, on data that new nodes wrote', 'old', ['node-1', 'node-2']],
  ['new BFFs on old nodes', 'old', ['node-3']],
  ['a new gateway before old BFFs', 'old', bffs],
] as const;

const released = releasedCheckout('0.3.0');
const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
let dataDir: string;
let cluster: MixedCluster;
let target: Target;
let libraries: { readonly old: Grapevine; readonly new: Grapevine };
let application: Awaited<ReturnType<typeof startApplication>>;
let isOldWebStopping = false;

/**
 * While it stops, the bff-web of release 0.3.0 accepts a WebSocket on an idle connection of the gateway. It
 * never closes that one, and exits with 1 at its deadline. So the application cannot open one during that time.
 */
async function stopOldWeb(): Promise<void> {
  isOldWebStopping = true;
  try {
    await cluster.stop('bff-web');
  } finally {
    isOldWebStopping = false;
  }
}

before(async () => {
  dataDir = resources.use(await temporaryFolder()).path;
  cluster = resources.use(await MixedCluster.create(dataDir));
  for (const layer of [nodes, bffs, ['gateway']]) await Promise.all(layer.map((name) => cluster.run(name, released)));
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
  const options = { url: target.gateway, token: target.token };
  const releasedLibrary = await import(join(released, 'client/src/connect.ts'));
  libraries = { old: releasedLibrary.connect(options), new: connect(options) };
  for (const library of Object.values(libraries)) resources.defer(() => library.close());
  const nowhere = `ws://127.0.0.1:${await lastingPort()}`;
  class ApplicationSocket extends WebSocket {
    constructor(url: string, protocols: string[]) {
      super(isOldWebStopping ? nowhere : url, protocols);
    }
  }
  application = await startApplication(releasedLibrary.connect({ ...options, WebSocket: ApplicationSocket }));
  resources.defer(application.close);
});

for (const [index, [name, age, processes]] of steps.entries()) {
  test(name, async (t) => {
    if (age === 'new' && processes === bffs) await stopOldWeb();
    for (const process of processes) await cluster.run(process, age === 'new' ? root : released);
    await untilBffsRespond(target);
    const check = (what: string, use: (topic: string) => Promise<void>) =>
      t.test(`${name}: ${what}`, { timeout: checkMs }, () => use(`step-${index}/${what.replaceAll(' ', '-')}`));
    await check('REST and GraphQL', (topic) => publishAndRead(target, topic));
    await check('WebSocket', (topic) => useWebSocket(target, topic));
    await check('gRPC', (topic) => useGrpc(target, topic));
    await check('replication and erasure', (topic) => replicateAndErase(target, topic));
    await check('presence', (topic) => tryPresence(libraries.new, topic));
    await check('an end user', (topic) => postAndRevoke(target, dataDir, topic));
    await check('limits of a group', (topic) => limitGroup(target, libraries.new, topic));
    await check('control of jobs', (topic) => controlJobs(libraries.new, topic));
    for (const [age, library] of Object.entries(libraries)) {
      await check(`the ${age} library`, (topic) => useLibrary(library, topic));
      await check(`a queue of the ${age} library`, (topic) => workOnQueue(library, topic));
    }
  });
}

test('the application received each of its messages once, all roots are equal, and no process logged an error', async () => {
  const { acknowledged, received, errors } = application;
  await application.stopPublishing();
  assert.deepEqual(errors, []);
  await until('the subscriber has all messages', () => received.length >= acknowledged.length);
  assert.deepEqual(received.toSorted(), acknowledged.toSorted());
  await untilRootsEqual(cluster.nodes);
  for (const node of cluster.nodes) {
    assert.deepEqual((await node.topic('steady')).map(({ id }) => id).toSorted(), acknowledged.toSorted(), node.name);
  }
  assert.deepEqual(cluster.errors, []);
});

/** Publishes five messages a second, and records which were acknowledged and which it received. */
async function startApplication(library: Grapevine) {
  const [acknowledged, received, errors] = [[], [], []] as [string[], string[], unknown[]];
  const subscription = library.subscribe('steady');
  let isOver = false;
  const publish = async () => {
    for await (const _ of ticks(200)) {
      if (isOver) return;
      acknowledged.push((await library.publish('steady', acknowledged.length, { key: 'counter' })).id);
    }
  };
  const receive = async () => {
    for await (const { id } of subscription) received.push(id);
  };
  const [publishing] = [publish(), receive()].map((work) => work.catch((error) => errors.push(error)));
  const stopPublishing = () => {
    isOver = true;
    return publishing;
  };
  return { acknowledged, received, errors, stopPublishing, close: () => library.close() };
}
