import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { initWith, openWaiting } from '../../../fixtures/graphql-socket.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../fixtures/until.ts';
import { WebClient } from '../../clients.ts';
import { type Cluster, startCluster } from '../../cluster.ts';
import { killUnderCrowd } from './crowd.ts';
import { killServingNodes, liveSubscribers, openStreams } from './kill-serving-nodes.ts';
import { eventsOf, Subscriber, webSocketOf } from './subscribers.ts';

let directory: Awaited<ReturnType<typeof temporaryFolder>>;
let cluster: Cluster;
before(async () => {
  directory = await temporaryFolder();
  cluster = await startCluster({ dataDir: directory.path });
});
after(async () => {
  await cluster.stop();
  await directory[Symbol.asyncDispose]();
});

const transports = [eventsOf, webSocketOf];

test("a returning client resumes from its last token, and a leaving client's stream in the node ends", async () => {
  const client = new WebClient(cluster.gateway, cluster.tokens.web);
  for (const open of transports) {
    const subscriber = new Subscriber(open(cluster), `drops/${open.name}`);
    await until('the subscription is open', async () => (await liveSubscribers(cluster)) === 1);
    const ids = new Set<string>();
    for (let i = 0; i < 30; i++) {
      const { id } = await client.publish({ topic: `drops/${open.name}`, body: `m${i}` });
      ids.add(id);
      await until('it arrives', () => subscriber.received.some((message) => message.id === id));
      if (i % 10 === 5) await subscriber.comeBack();
    }
    subscriber.check(ids);
    assert.ok(subscriber.resumed >= 3);
    await subscriber.stop();
    await until('the node serves no streams', async () => (await openStreams(cluster)) === 0);
  }
});

test('a WebSocket needs a token', async (t) => {
  const socket = await openWaiting(t, cluster.gateway);
  socket.send(initWith(undefined));
  assert.match((await socket.closed).join(' '), /^4403 UNAUTHENTICATED/);
});

test('clients miss nothing when the node that serves their subscription is killed', async () => {
  const { resumed } = await killServingNodes(cluster, 3);
  assert.deepEqual(resumed, { 'graphql-sse': 0, 'graphql-ws': 0 });
});

test('subscribers that join late, read slowly and lose permissions get exactly their messages while nodes and the BFF are killed', async () => {
  await killUnderCrowd(cluster, 4);
});
