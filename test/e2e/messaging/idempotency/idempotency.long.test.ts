import assert from 'node:assert/strict';
import process from 'node:process';
import { after, before, test } from 'node:test';
import type { PublishResult } from '@grapevine/shared/contracts/messages/publish.ts';
import { pauseProcess } from '../../../fixtures/pause-process.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../fixtures/until.ts';
import { errorOf, request } from '../../clients.ts';
import { type Cluster, startCluster, stopCluster } from '../../cluster.ts';
import { type NodeApi, nodeApis, untilRootsEqual } from '../../node-api.ts';

const topic = 'orders';
const forgetful = 'short-lived';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
let cluster: Cluster;
let nodes: readonly [NodeApi, NodeApi, NodeApi];

before(async () => {
  const { path: dataDir } = resources.use(await temporaryFolder());
  const environment = { GRAPEVINE_NODE__RETENTION: `[{topics: ${forgetful}, maxAgeSeconds: 2}]` };
  cluster = resources.adopt(await startCluster({ dataDir, environment }), stopCluster);
  const [one, two, three] = nodeApis(cluster);
  assert.ok(one !== undefined && two !== undefined && three !== undefined);
  nodes = [one, two, three];
});

async function publish(node: NodeApi, idempotencyKey: string, body: string, to = topic): Promise<PublishResult> {
  const { results } = await node.publish({ messages: [{ topic: to, body, idempotencyKey }] });
  const [result] = results;
  assert.ok(result !== undefined);
  return result;
}

/** Halts a node, gossip included, and returns its process id. */
async function halt({ name }: NodeApi): Promise<number> {
  const { pid } = await cluster.process(name);
  await pauseProcess(pid);
  return pid;
}

/** Every node returns the same single message for the body's key, also to a retry with that key. */
async function requireOne(key: string): Promise<string> {
  await untilRootsEqual(nodes);
  const ids = new Set<string>();
  for (const node of nodes) {
    const shown = (await node.topic(topic)).filter(({ body }) => body.startsWith(`${key} `));
    assert.equal(shown.length, 1, node.name);
    ids.add(shown[0]?.id ?? '');
    const again = await publish(node, key, `${key} again`);
    assert.deepEqual([again.id, again.duplicate], [shown[0]?.id, true], node.name);
  }
  assert.equal(ids.size, 1);
  return [...ids][0] ?? '';
}

/** For each API: the path and the request that publish `message` with the options of `concern`. */
const publishes = {
  REST: ({ idempotencyKey = '', body }, concern) => [
    `/mobile/v1/topics/${topic}/messages?${new URLSearchParams(concern)}`,
    { json: { body }, headers: idempotencyKey === '' ? {} : { 'idempotency-key': idempotencyKey } },
  ],
  outbox: (message, concern) => [`/mobile/v1/outbox?${new URLSearchParams(concern)}`, { json: { items: [message] } }],
  GraphQL: (message, concern) => {
    const query = 'mutation ($input: PublishInput!) { publish(input: $input) { heldBy } }';
    return ['/web/graphql', { json: { query, variables: { input: { ...message, ...concern } } } }];
  },
  Connect: (message, concern) => ['/grapevine.v1.Messages/Publish', { json: { message, ...concern } }],
};

/** Returns the code of the error, if there is one. */
async function publishRequiring(api, acks, message) {
  const concern = { acks, timeoutMs: acks > nodes.length ? 1 : 20_000, requireAcks: true };
  const [path, options] = publishes[api]({ topic, ...message }, concern);
  const response = await request(cluster.gateway + path, { ...options, token: cluster.tokens.operator });
  return api === 'Connect' && response.status !== 200 ? response.body.details[0].debug.code : errorOf(response)?.code;
}

for (const api of Object.keys(publishes)) {
  test(`${api}: with requireAcks, too few copies are an error, and the retry stores nothing twice`, async () => {
    const message = { body: `required-${api} copies`, idempotencyKey: `required-${api}` };
    assert.equal(await publishRequiring(api, 4, message), 'TOO_FEW_COPIES');
    assert.equal(await publishRequiring(api, 3, message), undefined);
    for (const node of nodes) {
      assert.equal((await node.topic(topic)).filter(({ body }) => body === message.body).length, 1, node.name);
    }
  });
}

test('requireAcks is refused without an idempotency key', async () => {
  for (const api of ['REST', 'GraphQL', 'Connect']) {
    assert.equal(await publishRequiring(api, 2, { body: 'no key' }), 'INVALID_ARGUMENT', api);
  }
});

test('one key that two disconnected nodes accepted is one message on all nodes', async () => {
  const [one, two, three] = nodes;
  await Promise.all([two, three].map(halt));
  const taken = [await publish(one, 'twice', 'twice at one')];
  // From here on it cannot answer what the others ask. What it has told them is lost with their processes.
  const pid = await halt(one);
  try {
    await Promise.all([two, three].map(({ name }) => cluster.killAndAwait(name)));
    taken.push(await publish(two, 'twice', 'twice at two'));
  } finally {
    process.kill(pid, 'SIGCONT');
  }
  assert.deepEqual(
    taken.map(({ duplicate }) => duplicate),
    [false, false],
  );
  const id = await requireOne('twice');
  assert.ok(taken.some((result) => result.id === id));
});

test('one key that is sent to all nodes at the same time is one message on all nodes', async () => {
  const keys = Array.from({ length: 20 }, (_, i) => `race-${i}`);
  await Promise.all(keys.flatMap((key) => nodes.map((node) => publish(node, key, `${key} at ${node.name}`))));
  for (const key of keys) await requireOne(key);
});

test('a key is known after its node was killed and after all were', async () => {
  const [one] = nodes;
  const { id } = await publish(one, 'restart', 'restart first');
  await untilRootsEqual(nodes);
  await cluster.killAndAwait(one.name);
  assert.equal(await requireOne('restart'), id);
  for (const node of nodes) await cluster.killAndAwait(node.name);
  assert.equal(await requireOne('restart'), id);
});

test('a key outlasts a message that has expired, at every node', async () => {
  const [one] = nodes;
  const first = await publish(one, 'gone', 'gone first', forgetful);
  await until('the body is erased everywhere', async () => {
    const answers = await Promise.all(nodes.map((node) => node.raw(`/v1/messages/${first.id}`)));
    return answers.every(({ status }) => status === 410);
  });
  for (const node of nodes) {
    const second = await publish(node, 'gone', 'gone second', forgetful);
    assert.deepEqual([second.duplicate, second.id], [true, first.id], node.name);
  }
});
