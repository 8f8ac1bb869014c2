import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import type { Message } from '@grapevine/shared/contracts/messages/message.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../fixtures/until.ts';
import { MobileClient, WebClient } from '../../clients.ts';
import { type Cluster, startCluster, stopCluster } from '../../cluster.ts';
import { grapevine } from '../../command.ts';
import { inTurn, type NodeApi, nodeApis, readSettled, untilRootsEqual } from '../../node-api.ts';
import { type PublishedMessage, Publisher } from './publishers.ts';

const topic = 'crash';
/** The node to which BFFs send publishes, and which they follow. */
const victim = 'node-1';
const kills = 3;
/** Messages accepted between two kills: the cluster has to work, not only to stand. */
const messagesBetweenKills = 100;

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
let cluster: Cluster;
let nodes: readonly NodeApi[];
let publishers: readonly Publisher[];
const unsubscribing = new AbortController();
/** Ids that a subscription through the gateway brought, in order of arrival. */
const streamed: string[] = [];
/** Why that subscription has ended. Without it, an ended one would look like one that skips messages. */
let streamEnd: unknown;

/** All kills happen here. The tests below check different results of them. */
before(async () => {
  const { path: dataDir } = resources.use(await temporaryFolder());
  cluster = resources.adopt(await startCluster({ dataDir, environment: withoutRateLimits() }), stopCluster);
  nodes = nodeApis(cluster);
  const { gateway, tokens } = cluster;
  const web = new WebClient(gateway, tokens.web);
  const mobile = new MobileClient(gateway, tokens.mobile);
  await subscribe(web);
  const others = inTurn(nodes.filter(({ name }) => name !== victim));
  publishers = [
    new Publisher({ name: 'other-nodes', client: others, topic, acks: 1, keyed: false }),
    new Publisher({ name: 'web', client: web, topic, acks: 1, keyed: false }),
    new Publisher({ name: 'web-keyed', client: web, topic, acks: 1, keyed: true }),
    new Publisher({ name: 'web-two-acks', client: web, topic, acks: 2, keyed: true }),
    new Publisher({ name: 'mobile', client: mobile, topic, acks: 1, keyed: false }),
    new Publisher({ name: 'mobile-keyed', client: mobile, topic, acks: 1, keyed: true }),
    new Publisher({ name: 'mobile-two-acks', client: mobile, topic, acks: 2, keyed: true }),
  ];
  const enough = new AbortController();
  const running = publishers.map((publisher) => publisher.run(enough.signal));
  await Promise.race([Promise.all(running), killRepeatedly()]);
  enough.abort();
  await Promise.all(running);
  await untilRootsEqual(nodes);
});

function withoutRateLimits(): Record<string, string> {
  const high = '{perSecond: 100000, burst: 100000}';
  return { GRAPEVINE_GATEWAY__RATE_LIMIT__PRINCIPAL: high, GRAPEVINE_GATEWAY__RATE_LIMIT__ADDRESS: high };
}

function accepted(): readonly PublishedMessage[] {
  return publishers.flatMap((publisher) => publisher.accepted);
}

async function killRepeatedly(): Promise<void> {
  for (let kill = 0; kill < kills; kill++) {
    const before = accepted().length;
    await until('the cluster accepts messages', () => accepted().length >= before + messagesBetweenKills);
    await cluster.killAndAwait(victim);
  }
}

/** Follows the topic in the background; resolves once the first message has come through. */
async function subscribe(client: WebClient): Promise<void> {
  const messages = await client.subscribe(topic, unsubscribing.signal);
  const follow = async (): Promise<void> => {
    for await (const { id } of messages) streamed.push(id);
    throw new Error('the server has ended the stream');
  };
  follow().catch((error) => {
    streamEnd = error;
  });
  await until('the subscription stands', async () => {
    await client.publish({ topic: topic, body: 'probe' });
    return streamed.length > 0;
  });
}

test('clients with idempotency keys saw no errors, and others only errors with an unknown outcome', () => {
  for (const { name, keyed, failures } of publishers) {
    if (keyed) assert.deepEqual(failures, [], `${name} saw ${failures.length} errors`);
    const unexpected = failures.filter(({ code }) => code !== 'UPSTREAM_FAILED' && code !== 'UPSTREAM_TIMEOUT');
    assert.deepEqual(unexpected, [], name);
  }
});

test('every node has every accepted message once, in the same order', async () => {
  const ids = accepted().map(({ id }) => id);
  assert.equal(new Set(ids).size, ids.length, 'two messages were accepted under one id');
  const topics = await readSettled(nodes, (node) => node.topic(topic));
  const [first = []] = topics;
  for (const [i, messages] of topics.entries()) {
    assert.deepEqual(idsOf(messages), idsOf(first), `${nodes[i]?.name} shows the topic differently`);
  }
  const bodies = first.filter(({ body }) => body !== 'probe').map(({ body }) => body);
  assert.equal(new Set(bodies).size, bodies.length, 'a message is there twice');
  const known = new Set(bodies);
  const missing = accepted().filter(({ client, number }) => !known.has(`${client} ${number}`));
  assert.deepEqual(missing, [], 'accepted messages are not in the topic');
  for (const node of nodes) {
    const found = await node.messages(ids);
    const lost = ids.filter((_, i) => found[i] === null);
    assert.deepEqual(lost, [], `${node.name} lost accepted messages`);
  }
});

test("messages of one client in one origin's log are in the order of publishing", async () => {
  const numbers = new Map<string, number>();
  for (const { origin, seq, client, number } of [...accepted()].sort((a, b) => a.seq - b.seq)) {
    const key = `${origin} ${client}`;
    assert.ok(number > (numbers.get(key) ?? -1), `${client} ${number} has seq ${seq} of ${origin}`);
    numbers.set(key, number);
  }
  const sequences = new Map<string, number>();
  for (const { origin, seq } of (await nodes[0]?.topic(topic)) ?? []) {
    assert.ok(seq > (sequences.get(origin) ?? -1), `${origin} ${seq} is out of order in the topic`);
    sequences.set(origin, seq);
  }
});

test('both public APIs show accepted messages, those of the killed node included', async () => {
  const { gateway, tokens } = cluster;
  const clients = [new WebClient(gateway, tokens.web), new MobileClient(gateway, tokens.mobile)];
  const origins = Map.groupBy(accepted(), ({ origin }) => origin);
  assert.equal(origins.size, nodes.length, 'every node took messages');
  for (const messages of origins.values()) {
    for (const { id, client: name, number } of [...messages.slice(0, 5), ...messages.slice(-5)]) {
      for (const client of clients) assert.equal((await client.message(id))?.body, `${name} ${number}`);
    }
  }
});

// The topic has the final ids. A retry can be accepted under an id that then loses its idempotency key to the killed
// node's message, and a node that has both streams only the one that keeps the key.
test('a subscription delivered each message once, although the serving node was killed', async (t) => {
  t.after(() => unsubscribing.abort());
  const [stored = []] = await readSettled(nodes, (node) => node.topic(topic));
  const published = stored.filter(({ body }) => body !== 'probe');
  await until('the subscription has caught up', () => {
    const seen = new Set(streamed);
    const missing = published.filter(({ id }) => !seen.has(id)).map(({ body }) => body);
    assert.deepEqual(missing, [], `${missing.join(', ')} did not come; the subscription: ${streamEnd ?? 'still open'}`);
    return true;
  });
  assert.equal(new Set(streamed).size, streamed.length, 'a message came twice');
});

test('the operator sees equal replicas', async () => {
  const { ending, stdout, stderr } = await grapevine('status', '--json', '--data-dir', cluster.dataDir);
  assert.equal(ending, 0, stderr);
  assert.equal(JSON.parse(stdout).verdict, 'equal');
});

test('after a stop, all data directories are sound and have the same messages', async () => {
  assert.equal(await cluster.stop(), 0, await cluster.errors());
  assert.deepEqual(await cluster.fatalLogLines(), []);
  const origins: unknown[] = [];
  for (const { name } of nodes) {
    const { ending, stdout, stderr } = await grapevine('fsck', '--json', join(cluster.dataDir, name));
    assert.equal(ending, 0, `${name}: ${stdout}${stderr}`);
    const report = JSON.parse(stdout);
    assert.deepEqual(report.problems, []);
    origins.push(report.origins.map(({ origin, size, root }: Record<string, unknown>) => ({ origin, size, root })));
  }
  for (const list of origins) assert.deepEqual(list, origins[0]);
});

function idsOf(messages: readonly Message[]): string[] {
  return messages.map(({ id }) => id);
}
