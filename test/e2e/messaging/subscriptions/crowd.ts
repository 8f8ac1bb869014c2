import assert from 'node:assert/strict';
import { until } from '../../../fixtures/until.ts';
import { MobileClient, WebClient } from '../../clients.ts';
import type { Cluster } from '../../cluster.ts';
import { grapevine } from '../../command.ts';
import { Publisher } from '../../failures/crash/publishers.ts';
import { idsIn, liveSubscribers, servingNode } from './kill-serving-nodes.ts';
import { eventsOf, Subscriber, webSocketOf } from './subscribers.ts';

const topics = ['crowd/a', 'crowd/b'] as const;
/** Covers no message. */
const beginning = 'AQAA';
/** Messages that are published between two kills. */
const betweenKills = 40;

/**
 * Kills the node of the feed and bff-web in turns. Before each kill, further subscribers join from the beginning: of a
 * topic, of a pattern, slow ones, and one that loses a permission after the kill. Throws unless each gets exactly its
 * messages.
 */
export async function killUnderCrowd(cluster: Cluster, kills: number): Promise<{ messages: number }> {
  const { stdout } = await grapevine('token', '--scope', 'messages:read:crowd/a', '--data-dir', cluster.dataDir);
  const limited = { gateway: cluster.gateway, tokens: { web: stdout.trim() } };
  const client = new MobileClient(cluster.gateway, cluster.tokens.mobile);
  const publishers = topics.map((topic) => new Publisher({ name: topic, client, topic, acks: 1, keyed: false }));
  const accepted = () => publishers.flatMap((publisher) => publisher.accepted);
  const done = new AbortController();
  const publishing = publishers.map((publisher) => publisher.run(done.signal));
  await using running = new AsyncDisposableStack();
  running.defer(() => done.abort());
  const join = (subscriber: Subscriber): Subscriber => running.adopt(subscriber, (one) => one.stop());
  const [ofAll, ofFirst]: [Subscriber[], Subscriber[]] = [[], []];
  const demoted: { readonly subscriber: Subscriber; readonly before: number }[] = [];
  for (let kill = 0; kill < kills; kill++) {
    for (const open of [eventsOf, webSocketOf]) {
      ofAll.push(join(new Subscriber(open(cluster), 'crowd/*', { since: beginning, pauseMs: kill % 2 === 0 ? 5 : 0 })));
      ofFirst.push(join(new Subscriber(open(cluster), topics[0], { since: beginning })));
      ofFirst.push(join(new Subscriber(open(limited), '*', { since: beginning })));
    }
    const subscriber = join(new Subscriber(webSocketOf(cluster), 'crowd/*', { since: beginning }));
    const enough = accepted().length + betweenKills;
    await until('messages arrive', () => accepted().length >= enough && subscriber.received.length > 0, 60_000);
    const node = await until('a node serves the feed', () => servingNode(cluster, kill), 60_000);
    await cluster.killAndAwait(kill % 2 === 0 ? node : 'bff-web');
    await subscriber.moveTo(webSocketOf(limited));
    demoted.push({ subscriber, before: subscriber.received.length });
  }
  done.abort();
  await Promise.all(publishing);
  const reader = new WebClient(cluster.gateway, cluster.tokens.web);
  const { first, all } = await until(
    'all that was accepted is readable',
    async () => {
      const first = await idsIn(reader, topics[0]);
      const all = new Set([...first, ...(await idsIn(reader, topics[1]))]);
      return accepted().every(({ id }) => all.has(id)) && { first, all };
    },
    60_000,
  );
  const expected = [
    ...ofAll.map((subscriber) => ({ subscriber, ids: all })),
    ...ofFirst.map((subscriber) => ({ subscriber, ids: first })),
    ...demoted.map(({ subscriber, before }) => {
      const early = subscriber.received.slice(0, before).map(({ id }) => id);
      return { subscriber, ids: new Set([...early, ...first]) };
    }),
  ];
  const hasArrived = () => expected.every(({ subscriber, ids }) => subscriber.received.length >= ids.size);
  await until('all has arrived', hasArrived, 60_000);
  await until('all have joined the feed', async () => (await liveSubscribers(cluster)) === expected.length, 60_000);
  for (const { subscriber, ids } of expected) subscriber.check(ids);
  assert.ok(ofAll[0] !== undefined && (kills < 2 || ofAll[0].resumed > 0), 'subscribers had to resume');
  return { messages: all.size };
}
