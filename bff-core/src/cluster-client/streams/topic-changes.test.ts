import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeToken, encodeToken } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { ada, clientFor, startClient, startScriptedNode } from '../cluster-client.fixture.ts';
import type { ClusterClient } from '../cluster-client.ts';
import type { TopicState } from './topic-changes.ts';

async function publish(client: ClusterClient, topic: string): Promise<void> {
  await client.publish(ada, { messages: [{ topic, body: 'x' }] });
}

/** Returns the state from which a response about a topic is built now. */
async function read(client: ClusterClient, topic: string): Promise<TopicState> {
  const { writes } = client;
  const page = await client.messages(ada, topic, { limit: 1 });
  return { topic, digest: page.topic.digest, vector: decodeToken(page.token), writes };
}

test('a cached response is valid until its own topic changes', async () => {
  await using under = await startClient();
  const { client } = under;
  await publish(client, 'a');
  await using changes = new Followed(client);
  await until(() => changes.of.live);
  const [a, b] = [await read(client, 'a'), await read(client, 'b')];
  assert.ok(changes.of.stands(a) && changes.of.stands(b));
  await publish(client, 'a');
  await until(() => !changes.of.stands(a));
  assert.ok(changes.of.stands(b));
  const again = await read(client, 'a');
  assert.ok(changes.of.stands(again));
});

test('cached responses are invalid before a node is followed, and if they are older than its current state', async () => {
  await using under = await startClient();
  const { client } = under;
  await publish(client, 'a');
  const early = await read(client, 'a');
  await publish(client, 'b');
  await using changes = new Followed(client);
  assert.equal(changes.of.stands(early), false);
  await until(() => changes.of.live);
  assert.equal(changes.of.stands(early), false, 'perhaps the topic has changed since');
  assert.ok(changes.of.stands(await read(client, 'a')));
});

test('continues at another node when the followed one fails', async () => {
  await using under = await startClient();
  const { client, cluster } = under;
  await using changes = new Followed(client);
  await until(() => changes.of.live);
  const kept = await read(client, 'a');
  const followed = cluster.nodes.find(({ openFeeds }) => openFeeds === 1);
  assert.ok(followed !== undefined);
  const { knownSinceMs } = changes.of;
  followed.state = 'dead';
  await followed.stop();
  await until(() => !changes.of.live);
  assert.equal(changes.of.stands(kept), false);
  await until(() => changes.of.live);
  assert.ok(changes.of.knownSinceMs > knownSinceMs);
  await publish(client, 'a');
  await until(() => !changes.of.stands(kept));
});

test('a response gets no later position across an event of release 0.7.0, or a new stream', async (t) => {
  const streams = [];
  await using node = await startScriptedNode((_request, response) => {
    streams.push(response.writeHead(200, { 'content-type': 'text/event-stream' }));
    response.flushHeaders();
  });
  const client = clientFor([node.url]);
  t.after(() => client.stop());
  await using changes = new Followed(client);
  const at = (size) => ({ vector: new Map([['a'.repeat(32), size]]) });
  const report = async (size, more) => {
    const event = { token: encodeToken(at(size).vector), topics: [], ...more };
    streams.at(-1).write(`event: changes\ndata: ${JSON.stringify(event)}\n\n`);
    await until(() => changes.of.positionOf([at(size)])?.token === event.token);
  };
  const hasPosition = (...sizes) => changes.of.positionOf(sizes.map(at)) !== undefined;
  await until(() => streams.length === 1);
  await report(1);
  const { knownSinceMs } = changes.of;
  await report(2, { isComplete: true });
  assert.equal(changes.of.knownSinceMs, knownSinceMs);
  assert.deepEqual([hasPosition(1, 2), hasPosition(1, 3)], [true, false]);
  await report(3);
  await report(4, { isComplete: true });
  assert.deepEqual([hasPosition(3, 4), hasPosition(2, 4)], [true, false]);
  streams[0].end();
  await until(() => streams.length === 2);
  await report(5, { isComplete: true });
  assert.equal(hasPosition(4), false);
});

test('follows a node only while somebody needs it', async () => {
  await using under = await startClient();
  const { client, cluster } = under;
  const feeds = (): number => cluster.nodes.reduce((sum, { openFeeds }) => sum + openFeeds, 0);
  const changes = client.followChanges(200);
  try {
    await publish(client, 'a');
    assert.deepEqual([feeds(), changes.live], [0, false]);
    const kept = await read(client, 'a');
    // Each question counts as a need, so the stream stays open.
    await until(() => changes.stands(kept));
    await until(() => feeds() === 0 && !changes.live);
    await until(() => changes.stands(kept));
    assert.equal(feeds(), 1);
  } finally {
    await changes.stop();
  }
});

test('can be stopped while no changes are needed', async () => {
  await using under = await startClient();
  await under.client.followChanges().stop();
});

test('can be stopped while it waits for a node', async () => {
  await using under = await startClient();
  const { client, cluster } = under;
  for (const node of cluster.nodes) await node.stop();
  const changes = client.followChanges();
  changes.need();
  await changes.stop();
  assert.equal(changes.live, false);
});

/** Follows changes until the end of a test. */
class Followed implements AsyncDisposable {
  readonly of: ReturnType<ClusterClient['followChanges']>;

  constructor(client: ClusterClient) {
    this.of = client.followChanges(3_600_000);
    this.of.need();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.of.stop();
  }
}
