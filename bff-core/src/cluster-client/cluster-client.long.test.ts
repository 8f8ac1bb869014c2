import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeToken } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import type { ErrorCode } from '@grapevine/shared/errors/catalogue.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { sendProblem } from '@grapevine/shared/http/problem-handler.ts';
import { fixedKey } from '@grapevine/shared/identity/identity-keys.fixture.ts';
import { NodeFailure } from '@grapevine/shared/node-calls/node-failure.ts';
import { ManualClock, systemClock } from '@grapevine/shared/ports/clock.ts';
import { pause } from '@grapevine/shared/resilience/pause.ts';
import { lastingPort } from '@grapevine/test/fixtures/lasting-port.ts';
import { startFrontedCluster } from '@grapevine/test/fixtures/nodes/fronted-cluster.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { ada, clientFor, clientInMemory, startClient, startScriptedNode } from './cluster-client.fixture.ts';
import type { ClusterClient } from './cluster-client.ts';

const author = (i: number) => ({ identity: { ...ada.identity, subject: `author ${i}` } });
const draft = { topic: 't', body: 'hello' };
const withCode = (code: ErrorCode) => (error: unknown) => error instanceof GrapevineError && error.code === code;
const none = { items: [], next: null, token: encodeToken(new Map()) };
const empty = JSON.stringify(none);
const everywhere = { acks: 3, timeoutMs: 30_000 };
/**
 * A moment lasts a few milliseconds. On the system's clock, it would end whenever the process is interrupted between
 * two calls.
 */
const startInOneMoment = () => startClient(3, 10_000, new ManualClock());

test('publishes and reads back by topic, page, id and proof', async () => {
  await using under = await startClient();
  const { client } = under;
  const { results, token, acknowledged } = await client.publish(ada, { messages: [draft, draft], ...everywhere });
  assert.equal(acknowledged, true);
  assert.deepEqual(
    (await client.call(ada, 'listTopics', { limit: 10 })).items.map(({ name }) => name),
    ['t'],
  );
  assert.equal((await client.find(ada, 'readTopic', { topic: 't', consistency: token }))?.count, 2);
  const page = await client.messages(ada, 't', { limit: 1, direction: 'backward', consistency: token });
  assert.equal(page.items[0]?.id, results[1]?.id);
  assert.equal(page.hasPrevious, true);
  const id = String(results[0]?.id);
  assert.equal((await client.message(ada, id))?.author, 'ada');
  assert.equal((await client.proof(ada, id))?.head.size, 2);
  assert.equal((await client.call(ada, 'sync', { limit: 10 })).items.length, 2);
});

test('reads that follow a publish show it, even if no other node has it yet', async () => {
  await using under = await startClient();
  const { cluster } = under;
  for (const node of cluster.nodes) node.connected = false;
  // Its time stands still, so that the test can take any time.
  const client = clientFor(cluster.seeds, undefined, undefined, new ManualClock());
  for (let i = 0; i < 20; i++) {
    const topic = `new-${i}`;
    const { results } = await client.publish(ada, { messages: [{ topic, body: 'x' }] });
    assert.equal((await client.messages(ada, topic, { limit: 1 })).items[0]?.id, results[0]?.id);
    assert.equal((await client.find(ada, 'readTopic', { topic }))?.count, 1);
    const { items } = await client.call(ada, 'listTopics', { limit: 100 });
    assert.ok(items.some(({ name }) => name === topic));
  }
  await client.stop();
});

test('missing data is undefined; errors of a node are passed on', async () => {
  await using under = await startClient();
  const { client } = under;
  assert.equal(await client.find(ada, 'readTopic', { topic: 'none' }), undefined);
  assert.equal(await client.message(ada, 'f'.repeat(64)), undefined);
  assert.equal(await client.proof(ada, 'f'.repeat(64)), undefined);
  await assert.rejects(client.find(ada, 'readTopic', { topic: 'not allowed' }), withCode('INVALID_TOPIC'));
  const reader = { identity: { subject: 'bob', scopes: ['messages:read' as const] } };
  await assert.rejects(client.publish(reader, { messages: [draft] }), withCode('FORBIDDEN'));
});

test('sends the caller and the request id to nodes, and fetches the membership as itself', async () => {
  await using under = await startClient(1);
  await under.client.call({ ...ada, requestId: 'r-1' }, 'listTopics', { limit: 1 });
  const seen = under.cluster.nodes[0]?.requests.map(({ caller, requestId, url }) => [url, caller.subject, requestId]);
  assert.deepEqual(seen, [
    ['/v1/members', 'test', undefined],
    ['/v1/topics?limit=1', 'ada', 'r-1'],
  ]);
});

test('discovers the other nodes through one seed, and works without that seed afterwards', async () => {
  await using under = await startClient();
  const client = clientFor(under.cluster.seeds.slice(0, 1));
  await client.publish(ada, { messages: [draft] });
  await under.cluster.nodes[0]?.stop();
  for (let i = 0; i < 20; i++) assert.equal((await client.find(ada, 'readTopic', { topic: 't' }))?.count, 1);
  for (let i = 0; i < 5; i++) await client.publish(ada, { messages: [draft] });
  await client.stop();
});

test('keeps the other nodes if a node that has just started reports only itself', async () => {
  await using under = await startClient();
  const { client, cluster } = under;
  await client.call(ada, 'listTopics', { limit: 1 });
  for (const node of cluster.nodes) {
    node.isAlone = true;
    node.requests.length = 0;
  }
  await client.requireReachable();
  const wasCalled = ({ requests }: (typeof cluster.nodes)[number]): boolean =>
    requests.some(({ url }) => url.startsWith('/v1/topics'));
  // A slow node gets fewer calls for a while.
  const impatient = { ...ada, signal: AbortSignal.timeout(30_000) };
  while (!cluster.nodes.every(wasCalled)) await client.call(impatient, 'listTopics', { limit: 1 });
});

test('a node that has just failed is kept although a newly started one does not report it', async () => {
  await using under = await startClient();
  const { cluster } = under;
  const [first, second, third] = cluster.nodes;
  assert.ok(first !== undefined && second !== undefined && third !== undefined);
  const port = await lastingPort();
  await second.stop();
  await second.start(port);
  let failures = 0;
  const client = clientFor([first.url], 10_000, ({ outcome }) => {
    if (outcome === 'failed') failures++;
  });
  await client.call(ada, 'listTopics', { limit: 1 });
  await second.stop();
  while (failures === 0) await client.call(ada, 'listTopics', { limit: 1 });
  first.isAlone = true;
  await third.stop();
  await client.requireReachable();
  await second.start(port);
  await first.stop();
  assert.deepEqual(await client.call(ada, 'listTopics', { limit: 1 }), none);
  await client.stop();
});

test('calls a node at its new address after it has changed', async () => {
  await using under = await startClient();
  const { client, cluster } = under;
  const [, node] = cluster.nodes;
  assert.ok(node !== undefined);
  await client.requireReachable();
  await node.stop();
  await node.start();
  await client.requireReachable();
  assert.equal((await client.member(ada, node.name)).http, node.url);
});

test('retries once if no node could be reached', async () => {
  await using under = await startClient(1);
  const [node] = under.cluster.nodes;
  assert.ok(node !== undefined);
  const port = await lastingPort();
  await node.stop();
  let failures = 0;
  const refused = Promise.withResolvers<void>();
  const client = clientFor([`http://127.0.0.1:${port}`], 10_000, ({ outcome }) => {
    // The first request was for the membership.
    if (outcome === 'failed' && ++failures === 2) refused.resolve();
  });
  const asked = client.call(ada, 'listTopics', { limit: 1 });
  await refused.promise;
  await node.start(port);
  assert.deepEqual(await asked, none);
  await client.stop();
});

test('the durations of calls do not include those that wait for jobs', async () => {
  await using node = await startScriptedNode((_request, response) => {
    response.setHeader('content-type', 'application/json').end('{"jobs":[]}');
  });
  let calls = 0;
  const client = clientFor([node.url], 10_000, () => calls++);
  await client.call(ada, 'lease', { group: 'invoices' });
  const before = calls;
  await client.call(ada, 'lease', { group: 'invoices', waitMs: 20_000 });
  assert.equal(calls, before);
  await client.call(ada, 'lease', { group: 'invoices' });
  assert.equal(calls, before + 1);
  await client.stop();
});

test('spreads calls over the nodes', async () => {
  await using under = await startClient();
  await under.client.call(ada, 'members', {});
  await Promise.all(Array.from({ length: 60 }, () => under.client.call(ada, 'listTopics', { limit: 1 })));
  for (const { requests, name } of under.cluster.nodes) assert.ok(requests.length > 5, `${name}: ${requests.length}`);
});

test('publishes of one moment share a request', async () => {
  await using under = await startInOneMoment();
  await under.client.requireReachable();
  const { client, cluster } = under;
  const publishes = Array.from({ length: 30 }, () => client.publish(ada, { messages: [draft] }));
  assert.equal(new Set((await Promise.all(publishes)).map(({ results }) => results[0]?.id)).size, 30);
  const requests = cluster.nodes.flatMap(({ requests }) => requests.filter(({ url }) => url === '/v1/publishes'));
  assert.equal(requests.length, 1);
});

test('publishes do not stay with a node that stops responding', async () => {
  await using under = await startClient(2);
  const { client, cluster } = under;
  const [frozen] = cluster.nodes;
  assert.ok(frozen !== undefined);
  frozen.frozen = true;
  const isStored = (): Promise<boolean> => {
    const stored = client.publish(ada, { messages: [draft] }).then(
      () => true,
      () => false,
    );
    return Promise.race([stored, pause(200, undefined).then(() => false)]);
  };
  await until('a publish gets no response', async () => !(await isStored()));
  await until('the next ones go to the other node', isStored);
});

test('publishes with the same idempotency key go to the same node from every client, and to another one if that node fails', async () => {
  await using under = await startClient();
  const { cluster, client } = under;
  const [seed = ''] = cluster.seeds;
  const other = clientFor([seed]);
  const publish = async (by: ClusterClient, i: number): Promise<string> => {
    const { results } = await by.publish(author(i), {
      messages: [{ topic: 't', body: 'x', idempotencyKey: `key ${i}` }],
    });
    return results[0]?.id ?? '';
  };
  /** Partitioned nodes know only the keys that they accepted themselves. */
  for (const node of cluster.nodes) node.connected = false;
  const keys = Array.from({ length: 30 }, (_, i) => i);
  const ids: string[] = [];
  for (const i of keys) {
    ids.push(await publish(client, i));
    assert.equal(await publish(other, i), ids[i]);
  }
  const writers = cluster.nodes.filter(({ service }) => service.views.count() > 0);
  assert.equal(writers.length, 1);
  await writers[0]?.stop();
  for (const i of keys) assert.equal(await publish(client, i), await publish(other, i));
  await other.stop();
});

test('publishes of several authors at the same moment share one request, with idempotency keys as without', async () => {
  for (const hasKeys of [false, true]) {
    await using under = await startInOneMoment();
    const { client, cluster } = under;
    const draft = (i: number) => ({ topic: 't', body: 'x', ...(hasKeys && { idempotencyKey: `key ${i}` }) });
    await client.requireReachable();
    await Promise.all(Array.from({ length: 30 }, (_, i) => client.publish(author(i), { messages: [draft(i)] })));
    const posts = cluster.nodes.flatMap(({ requests }) => requests.filter(({ method }) => method === 'POST'));
    assert.equal(posts.length, 1);
  }
});

test('avoids a node that is catching up, unless there is no other', async () => {
  await using under = await startClient();
  const { nodes } = under.cluster;
  const last = nodes.at(-1);
  assert.ok(last !== undefined);
  const catchUp = { from: 'node-1', entries: 1, of: 9, bytesPerSecond: 1 };
  last.reported = { catchUp };
  const client = clientFor(under.cluster.seeds);
  await client.requireReachable();
  const asked = (): number => last.requests.filter(({ url }) => url.startsWith('/v1/topics')).length;
  for (let i = 0; i < 30; i++) await client.call(ada, 'listTopics', { limit: 1 });
  assert.equal(asked(), 0);
  for (const node of nodes) node.reported = { catchUp };
  await client.requireReachable();
  for (let i = 0; i < 30; i++) await client.call(ada, 'listTopics', { limit: 1 });
  assert.ok(asked() > 0, 'all of them catch up');
  await client.stop();
});

test('throws UNAVAILABLE with a retry delay if no node can be reached', async () => {
  await using under = await startClient(2);
  await under.client.call(ada, 'listTopics', { limit: 1 });
  await under.cluster.stop();
  await assert.rejects(under.client.call(ada, 'listTopics', { limit: 1 }), (error) => {
    assert.ok(error instanceof GrapevineError);
    assert.equal(error.code, 'UNAVAILABLE');
    assert.equal(error.retryAfterSeconds, 1);
    assert.doesNotMatch(error.message, /127\.0\.0\.1/, 'internal addresses are not for clients');
    return true;
  });
  await assert.rejects(under.client.requireReachable(), withCode('UNAVAILABLE'));
});

test('a call with a token skips nodes that are behind it', async () => {
  await using under = await startClient(3, 4_000);
  const { nodes } = under.cluster;
  for (const node of nodes.slice(1)) node.connected = false;
  const writer = clientFor(under.cluster.seeds.slice(0, 1));
  for (const node of nodes.slice(1)) node.state = 'dead';
  const { token } = await writer.publish(ada, { messages: [draft] });
  for (const node of nodes) node.state = 'alive';
  for (let i = 0; i < 10; i++)
    assert.equal((await under.client.find(ada, 'readTopic', { topic: 't', consistency: token }))?.count, 1);
  await nodes[0]?.stop();
  await assert.rejects(under.client.find(ada, 'readTopic', { topic: 't', consistency: token }), withCode('NOT_YET'));
  await writer.stop();
});

test('a node may wait for a token for only half of a short timeout, so that its response arrives in time', async () => {
  await using node = await startScriptedNode((_request, response) => response.end(empty));
  const token = encodeToken(new Map());
  for (const timeoutMs of [1_900, 60_000]) {
    const client = clientFor([node.url], timeoutMs);
    await client.call(ada, 'listTopics', { limit: 1, consistency: token });
    await client.call(ada, 'listTopics', { limit: 1 });
    await client.stop();
  }
  const waits = node.asked.map((path) => new URL(path, node.url).searchParams.get('waitMs'));
  assert.ok(Number(waits[0]) > 0 && Number(waits[0]) <= 950, String(waits[0]));
  assert.deepEqual(waits.slice(1), [null, null, null]);
});

test('a message that one node does not have yet is found at another', async () => {
  await using under = await startClient();
  for (const node of under.cluster.nodes) node.connected = false;
  const [{ id }] = (await under.client.publish(ada, { messages: [draft] })).results;
  const client = clientFor(under.cluster.seeds);
  for (let i = 0; i < 10; i++) {
    const [found, missing] = await client.messagesByIds(ada, [id, 'e'.repeat(64)]);
    assert.ok(found !== undefined && 'body' in found);
    assert.equal(found.body, 'hello');
    assert.equal(missing, undefined);
    assert.equal((await client.proof(ada, id))?.id, id);
  }
  await client.stop();
});

test('a message is not reported as missing while the only node that has it cannot be reached', async () => {
  await using under = await startClient();
  const [holder, ...others] = under.cluster.nodes;
  assert.ok(holder !== undefined);
  for (const node of others) node.connected = false;
  // A client that waits long for one node would publish at another.
  const [{ id }] = (await holder.publish('ada', { messages: [draft] })).results;
  const client = clientFor(under.cluster.seeds);
  await client.requireReachable();
  await holder.stop();
  await assert.rejects(client.message(ada, id), (error) => {
    assert.ok(error instanceof GrapevineError);
    assert.equal(error.code, 'UNAVAILABLE');
    assert.match(error.message, /^Could not reach the other nodes, and those that responded do not have it\.$/);
    return true;
  });
  await client.stop();
});

test('a message that a token covers is found at any node, or reported as not yet available', async () => {
  await using under = await startClient(4, 4_000);
  const { client, cluster } = under;
  const [holder] = cluster.nodes;
  assert.ok(holder !== undefined);
  holder.connected = false;
  const [{ id }] = (await holder.publish('ada', { messages: [draft] })).results;
  const token = holder.service.root().token;
  for (let i = 0; i < 10; i++) {
    assert.equal((await client.message(ada, id, token))?.body, 'hello');
    assert.equal((await client.proof(ada, id, token))?.id, id);
  }
  const none = 'f'.repeat(64);
  assert.equal(await client.message(ada, none, token), undefined, 'says one that holds what the token covers');
  const future = encodeToken(new Map([[holder.service.origin, 1_000]]));
  await assert.rejects(client.message(ada, none, future), withCode('NOT_YET'));
  await assert.rejects(client.proof(ada, none, future), withCode('NOT_YET'));
});

test('a message that one node has erased is found at another, until all nodes have erased it', async () => {
  await using under = await startClient();
  const { results } = await under.client.publish(ada, { messages: [draft], ...everywhere });
  const id = String(results[0]?.id);
  const [last, ...others] = under.cluster.nodes;
  last.connected = false;
  await others[0].erase(id);
  for (let i = 0; i < 10; i++) assert.equal((await under.client.message(ada, id))?.body, 'hello');
  await last.erase(id);
  await assert.rejects(under.client.message(ada, id), withCode('ERASED'));
  assert.equal((await under.client.proof(ada, id))?.entry, null);
});

test('a read with the token of an erasure does not get the message from a node that lacks the erasure', async () => {
  await using under = await startClient();
  const { results } = await under.client.publish(ada, { messages: [draft], ...everywhere });
  const id = String(results[0]?.id);
  const [first] = under.cluster.nodes;
  for (const node of under.cluster.nodes) node.connected = false;
  const { token } = await first.erase(id);
  await assert.rejects(under.client.message(ada, id, token), withCode('ERASED'));
  for (let i = 0; i < 10; i++) assert.equal((await under.client.proof(ada, id, token))?.entry, null);
});

test('an erased message is reported as erased while other nodes do not respond', async () => {
  await using under = await startClient();
  const { results } = await under.client.publish(ada, { messages: [draft] });
  const id = String(results[0]?.id);
  await under.client.erase(ada, { ids: [id] });
  for (const node of under.cluster.nodes.slice(1)) await node.stop();
  await assert.rejects(under.client.message(ada, id), withCode('ERASED'));
  await assert.rejects(under.client.erase(ada, { ids: ['f'.repeat(64)] }), GrapevineError);
});

test('an erasure finds a message that its token covers, although the first nodes lack it', async () => {
  await using under = await startClient(4);
  const [holder] = under.cluster.nodes;
  holder.connected = false;
  // It is then asked last.
  holder.reported = { catchUp: { from: 'node-2', entries: 0, of: 1, bytesPerSecond: 0 } };
  const [{ id }] = (await holder.publish('ada', { messages: [draft] })).results;
  const erase = (id) => under.client.erase(ada, { ids: [id], consistency: holder.service.root().token, waitMs: 0 });
  await erase(id);
  assert.equal(holder.service.views.message(id), undefined);
  await assert.rejects(erase('f'.repeat(64)), withCode('NOT_FOUND'));
});

test('a call ends at the deadline of the caller, if that is earlier than the timeout', async () => {
  await using hanging = await startScriptedNode(() => undefined);
  // Longer than the test may take: only the caller's own deadline can end the call.
  const client = clientFor([hanging.url], 600_000);
  const impatient = { ...ada, deadlineMs: systemClock.monotonicMs() + 100 };
  await assert.rejects(client.call(impatient, 'listTopics', { limit: 1 }), withCode('UPSTREAM_TIMEOUT'));
  await client.stop();
});

test('a deadline that has passed before the first attempt is a timeout too', async () => {
  await using under = await startClient(1);
  const late = { ...ada, deadlineMs: systemClock.monotonicMs() - 1 };
  await assert.rejects(under.client.call(late, 'listTopics', { limit: 1 }), withCode('UPSTREAM_TIMEOUT'));
});

test('a short deadline of the caller does not count against the node', async () => {
  await using slow = await startScriptedNode(() => undefined);
  const outcomes: string[] = [];
  const client = clientFor([slow.url], 600_000, ({ outcome }) => void outcomes.push(outcome));
  const hurried = { ...ada, deadlineMs: systemClock.monotonicMs() + 500 };
  await assert.rejects(client.call(hurried, 'listTopics', { limit: 1 }), withCode('UPSTREAM_TIMEOUT'));
  assert.ok(!outcomes.includes('failed'));
  await client.stop();
});

test('a read that meets a hung node still has time for another one', async () => {
  await using under = await startClient(1);
  await using hanging = await startScriptedNode(() => undefined, under.cluster.seeds);
  const client = clientFor([hanging.url]);
  for (let i = 0; i < 6; i++) await client.call(ada, 'listTopics', { limit: 1 });
  assert.ok(hanging.asked.length > 0, 'the hanging node was tried');
  await client.stop();
});

test('a read that meets a hung node keeps half of its time for another one', async (t) => {
  const { client, clock, sent } = clientInMemory(t, 2, ({ node, timeoutMs }) => {
    if (node !== sent[0].node) return none;
    clock.advance(timeoutMs);
    return new NodeFailure('timeout', 'it hangs');
  });
  for (let i = 0; i < 6; i++) assert.deepEqual(await client.call(ada, 'listTopics', { limit: 1 }), none);
  assert.deepEqual([sent[0].timeoutMs, sent[1].timeoutMs], [5_000, 5_000]);
});

test('a publish with an unknown outcome is retried only with idempotency keys', async () => {
  await using under = await startClient(1);
  await using breaking = await startScriptedNode((request) => request.socket.destroy(), under.cluster.seeds);
  const client = clientFor([breaking.url]);
  let unknown = 0;
  for (let i = 0; i < 200 && unknown === 0; i++) {
    await client.publish(ada, { messages: [draft] }, `affinity ${i}`).catch((error: unknown) => {
      assert.ok(withCode('UPSTREAM_FAILED')(error), String(error));
      unknown++;
    });
  }
  assert.equal(unknown, 1, 'the breaking node was tried');
  const before = breaking.asked.length;
  for (let i = 0; breaking.asked.length === before && i < 200; i++) {
    await client.publish(author(i), { messages: [{ ...draft, idempotencyKey: 'k' }] }, `affinity ${i}`);
    await new Promise((resolve) => setTimeout(resolve, 5));
  }
  assert.ok(breaking.asked.length > before, 'the breaking node was tried with a key');
  await client.stop();
});

test('a call is retried elsewhere if a node rejects it because its disk is full, publishes included', async () => {
  await using under = await startClient(2);
  const [full, free] = under.cluster.nodes;
  assert.ok(full !== undefined && free !== undefined);
  full.failure = new GrapevineError('DISK_FULL', 'Full.', { retryAfterSeconds: 3 });
  for (let i = 0; i < 10; i++) await under.client.publish(ada, { messages: [draft] }, `affinity ${i}`);
  assert.equal(free.service.views.count(), 10);
  free.failure = full.failure;
  await assert.rejects(under.client.publish(ada, { messages: [draft] }), (error) => {
    assert.ok(error instanceof GrapevineError);
    assert.deepEqual([error.code, error.retryAfterSeconds], ['DISK_FULL', 3]);
    return true;
  });
});

test('the refusal of one node does not hide that another may have stored a publish', async (t) => {
  let publishes = 0;
  const handle = (request, response) => {
    if (++publishes === 1) sendProblem(request, response, new GrapevineError('DISK_FULL', 'Nothing was stored.'));
    else request.socket.destroy();
  };
  await using other = await startScriptedNode(handle);
  await using node = await startScriptedNode(handle, [other.url]);
  const client = clientFor([node.url]);
  t.after(() => client.stop());
  await assert.rejects(client.publish(ada, { messages: [draft] }), { message: /may or may not have been executed/ });
  assert.equal(publishes, 2);
});

test('invalid responses count as a failure of the node and are never passed on', async () => {
  const answers = ['{"items":[{"name":1}],"next":null}', 'not JSON', ''];
  for (const body of answers) {
    await using wrong = await startScriptedNode((_request, response) => response.end(body));
    const client = clientFor([wrong.url]);
    await assert.rejects(client.call(ada, 'listTopics', { limit: 1 }), withCode('UPSTREAM_FAILED'), body);
    await client.stop();
  }
});

test('if nodes have another key, the error does not blame the client', async () => {
  const cluster = await startFrontedCluster(2, fixedKey(new Uint8Array(32).fill(8)));
  const client = clientFor(cluster.seeds);
  const refused = { code: 'INTERNAL_AUTH_FAILED', message: /secrets\.clusterKeyFile differs/ };
  await assert.rejects(client.call(ada, 'listTopics', { limit: 1 }), refused);
  await assert.rejects(client.requireReachable(), refused);
  await client.stop();
  await cluster.stop();
});

test('a call ends when its caller disconnects', async () => {
  await using hanging = await startScriptedNode(() => gone.abort());
  const gone = new AbortController();
  const client = clientFor([hanging.url], 60_000);
  await assert.rejects(client.call({ ...ada, signal: gone.signal }, 'listTopics', { limit: 1 }), {
    name: 'AbortError',
  });
  await client.stop();
});

test('ignores addresses in a membership that are not http URLs', async () => {
  await using odd = await startScriptedNode(
    (_request, response) => response.end(empty),
    ['file:///etc/passwd', 'nonsense', ''],
  );
  const client = clientFor([odd.url]);
  for (let i = 0; i < 5; i++) await client.call(ada, 'listTopics', { limit: 1 });
  assert.equal(odd.asked.length, 5);
  await client.stop();
});

test('heads, roots and comparisons come from the requested node', async () => {
  await using under = await startClient();
  const { client } = under;
  const { results } = await client.publish(ada, { messages: [draft, draft] });
  const origin = String(results[0]?.origin);
  const heads = await client.callAt(ada, 'node-2', 'heads', {});
  assert.equal(heads.node, 'node-2');
  assert.equal(await client.rootAt(ada, 'node-3', origin, 2), heads.heads.find((head) => head.origin === origin)?.root);
  assert.equal(await client.rootAt(ada, 'node-3', origin, 3), undefined);
  assert.equal((await client.callAt(ada, 'node-1', 'compare', { peer: 'node-3' })).verdict, 'equal');
  await assert.rejects(client.callAt(ada, 'node-9', 'heads', {}), (error) => {
    assert.ok(withCode('NOT_FOUND')(error));
    assert.match(String(error), /node-1, node-2, node-3/);
    return true;
  });
  await under.cluster.nodes[1]?.stop();
  await assert.rejects(client.callAt(ada, 'node-2', 'heads', {}), (error) => {
    assert.ok(withCode('UNAVAILABLE')(error));
    assert.match(String(error), /node-2/);
    return true;
  });
});

test('a publish with a long timeout does not wait for a hung node', async () => {
  await using under = await startClient(3);
  const { client, cluster } = under;
  for (const node of cluster.nodes.slice(1)) node.frozen = true;
  const impatient = { ...ada, signal: AbortSignal.timeout(20_000) };
  const concern = { acks: 2, timeoutMs: 30_000 };
  for (let i = 0; i < 3; i++) {
    const messages = [{ topic: 't', body: 'x', idempotencyKey: `hangs ${i}` }];
    assert.equal((await client.publish(impatient, { messages, ...concern })).acknowledged, true);
  }
});
