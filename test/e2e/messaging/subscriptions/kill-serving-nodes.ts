import { setTimeout as delay } from 'node:timers/promises';
import { z } from 'zod';
import { until } from '../../../fixtures/until.ts';
import { WebClient } from '../../clients.ts';
import type { Cluster } from '../../cluster.ts';
import { Publisher } from '../../failures/crash/publishers.ts';
import { inTurn, nodeApis, untilRootsEqual } from '../../node-api.ts';
import { eventsOf, Subscriber, webSocketOf } from './subscribers.ts';

export interface KillReport {
  readonly kills: number;
  readonly messages: number;
  readonly failedPublishes: number;
  /** How often each subscriber had to reconnect itself, by the name of the client library. */
  readonly resumed: Readonly<Record<string, number>>;
}

/** Messages that must arrive between two kills, so that each node is killed while it serves. */
const betweenKills = 20;

/**
 * Kills the node that serves a subscription `kills` times, while two clients publish and one subscriber of each kind
 * reads. Throws unless both subscribers get exactly the messages of the topic, in order per origin.
 */
export async function killServingNodes(cluster: Cluster, kills: number): Promise<KillReport> {
  const topic = 'kills';
  const client = new WebClient(cluster.gateway, cluster.tokens.web);
  const subscribers = [new Subscriber(eventsOf(cluster), topic), new Subscriber(webSocketOf(cluster), topic)];
  await until('both subscriptions are open', async () => (await liveSubscribers(cluster)) === 2);
  const done = new AbortController();
  const publishers = ['a', 'b'].map((name) => new Publisher({ name, client, topic, acks: 1, keyed: false }));
  const publishing = publishers.map((publisher) => publisher.run(done.signal));
  publishing.push(publishAtAllNodes(cluster, topic, done.signal));
  for (let kill = 0; kill < kills; kill++) {
    const before = subscribers.map(({ received }) => received.length);
    await until(
      'messages arrive',
      () => subscribers.every((one, i) => one.received.length >= (before[i] ?? 0) + betweenKills),
      60_000,
    );
    const serving = await until('a node serves a subscription', () => servingNode(cluster, kill), 60_000);
    await cluster.killAndAwait(serving);
  }
  done.abort();
  await Promise.all(publishing);
  await untilRootsEqual(nodeApis(cluster), 60_000);
  const accepted = publishers.flatMap((publisher) => publisher.accepted);
  const held = await until(
    'all that was accepted is readable',
    async () => {
      const ids = await idsIn(client, topic);
      return accepted.every(({ id }) => ids.has(id)) && ids;
    },
    60_000,
  );
  await until('all has arrived', () => subscribers.every(({ received }) => received.length >= held.size), 60_000);
  for (const subscriber of subscribers) subscriber.check(held);
  await Promise.all(subscribers.map((subscriber) => subscriber.stop()));
  await until('the nodes have no open subscriptions', async () => (await openStreams(cluster)) === 0, 60_000);
  return {
    kills,
    messages: held.size,
    failedPublishes: publishers.reduce((sum, { failures }) => sum + failures.length, 0),
    resumed: Object.fromEntries(subscribers.map(({ name, resumed }) => [name, resumed])),
  };
}

/** Lets several logs grow at the same time. Publishes at a killed node fail. */
async function publishAtAllNodes(cluster: Cluster, topic: string, signal: AbortSignal): Promise<void> {
  const nodes = inTurn(nodeApis(cluster));
  while (!signal.aborted) {
    await nodes.publish({ topic, body: 'direct' }).catch(() => undefined);
    await delay(50);
  }
}

/** The number of a node's open streams; undefined while it does not respond. */
async function streamsAt(url: string): Promise<number | undefined> {
  const text = await fetch(`${url}/metrics`).then(
    (response) => response.text(),
    () => '',
  );
  const [, streams] = /^grapevine_node_streams(?:\{[^}]*\})? (\d+)/m.exec(text) ?? [];
  return streams === undefined ? undefined : Number(streams);
}

export async function openStreams(cluster: Cluster): Promise<number> {
  const streams = await Promise.all(cluster.nodes.map(({ http }) => streamsAt(http)));
  return streams.reduce<number>((sum, open) => sum + (open ?? 0), 0);
}

/** The number of subscribers that get their events from the feed of bff-web. */
export async function liveSubscribers(cluster: Cluster): Promise<number> {
  const { http } = await cluster.process('bff-web');
  const text = await (await fetch(`${http}/metrics`)).text();
  return Number(/^grapevine_feed_subscribers\{state="live"[^}]*\} (\d+)/m.exec(text)?.[1]);
}

/** A node that serves a feed. If there are several, the choice varies. */
export async function servingNode(cluster: Cluster, turn: number): Promise<string | undefined> {
  const streams = await Promise.all(cluster.nodes.map(({ http }) => streamsAt(http)));
  const serving = cluster.nodes.filter((_node, i) => (streams[i] ?? 0) > 0);
  return serving[turn % Math.max(1, serving.length)]?.name;
}

const pageSchema = z.object({
  messages: z.object({
    edges: z.array(z.object({ node: z.object({ id: z.string() }) })),
    pageInfo: z.object({ hasNextPage: z.boolean(), endCursor: z.string().nullable() }),
  }),
});
const pageQuery = `query ($topic: String!, $after: String) { messages(topic: $topic, first: 100, after: $after) {
  edges { node { id } } pageInfo { hasNextPage endCursor }
} }`;

export async function idsIn(client: WebClient, topic: string): Promise<ReadonlySet<string>> {
  const ids = new Set<string>();
  for (let after: string | null = null; ;) {
    const { messages }: z.infer<typeof pageSchema> = await client.query(pageSchema, pageQuery, { topic, after });
    for (const { node } of messages.edges) ids.add(node.id);
    if (!messages.pageInfo.hasNextPage) return ids;
    after = messages.pageInfo.endCursor;
  }
}
