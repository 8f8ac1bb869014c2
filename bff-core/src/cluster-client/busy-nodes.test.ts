import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { problemOf } from '@grapevine/shared/contracts/problem.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { NodeBusy, NodeFailure } from '@grapevine/shared/node-calls/node-failure.ts';
import { ManualClock, systemClock } from '@grapevine/shared/ports/clock.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { ada, clientFor, clientInMemory, startScriptedNode } from './cluster-client.fixture.ts';
import { HungNodeWatch } from './nodes/hung-node-watch.ts';

const readConnections = 64;
const unknownId = 'a'.repeat(64);
const publish = { messages: [{ topic: 'news', body: 'x' }] };

/** Starts a node whose connections for reads are all in use, while it keeps responding to publishes. */
async function startBusyNode(t) {
  const reads = [];
  const node = await startScriptedNode((request, response) =>
    request.method === 'GET' ? reads.push(response) : response.end('{}'),
  );
  const client = clientFor([node.url], 120_000);
  const ending = new AbortController();
  const caller = { ...ada, signal: ending.signal };
  const calls = Array.from({ length: readConnections }, () => client.messages(caller, 'news', {}).catch(() => {}));
  const keepPublishing = async () => {
    while (!ending.signal.aborted) await client.publish(caller, publish).catch(() => {});
  };
  t.after(async () => {
    ending.abort();
    await Promise.all(calls);
    await client.stop();
    await node[Symbol.asyncDispose]();
  });
  await until(() => reads.length === readConnections);
  calls.push(keepPublishing());
  return { node, client, caller, reads };
}

test('a call that finds no free connection is rejected, and never sent', async (t) => {
  const { client, caller, reads } = await startBusyNode(t);
  const hurried = { ...caller, deadlineMs: systemClock.monotonicMs() + 4_000 };
  await assert.rejects(client.messages(hurried, 'late', {}), { code: 'OVERLOADED', retryAfterSeconds: 1 });
  void client.messages(caller, 'next', {}).catch(() => {});
  reads[0].writeHead(403).end(JSON.stringify(problemOf(new GrapevineError('FORBIDDEN', 'This frees a connection.'))));
  await until(() => reads.length > readConnections);
  assert.match(reads[readConnections].req.url, /next/);
});

test('a BFF stays ready and learns of new nodes while its node is busy', async (t) => {
  const { node, client } = await startBusyNode(t);
  // Both nodes report the same members, because the BFF asks the new one as soon as it knows it.
  await using added = await startScriptedNode(
    () => {},
    [],
    () => node.url,
  );
  added.others.push(added.url);
  await client.requireReachable();
  node.others.push(added.url);
  await until(async () => (await client.requireReachable()).known === 2);
  assert.equal((await client.requireReachable()).known, 2);
  assert.deepEqual(client.nodeNames(), ['node-0', 'node-1']);
});

test('a publish without a key leaves a busy node, which stays the first choice', async (t) => {
  const full = new GrapevineError('DISK_FULL', 'The disk is full.');
  const { client, sent } = clientInMemory(t, 2, ({ node }) => (node === sent[0].node ? new NodeBusy(node) : full));
  for (let i = 0; i < 2; i++) await assert.rejects(client.publish(ada, publish), { code: 'DISK_FULL' });
  const [first, second] = sent.map(({ node }) => node);
  assert.notEqual(first, second);
  assert.deepEqual(
    sent.map(({ node }) => node),
    [first, second, first, second],
  );
});

test('a call asks each busy node only once', async (t) => {
  const { client, sent } = clientInMemory(t, 3, ({ node }) => new NodeBusy(node));
  await assert.rejects(client.messages(ada, 'news', {}), { code: 'OVERLOADED' });
  assert.equal(sent.length, 3);
});

test('a busy cluster is reported as overloaded, whichever of its nodes is down', async (t) => {
  for (const down of ['node-0', 'node-1', 'node-2']) {
    const respond = ({ node }) => (node === down ? new NodeFailure('refused', node) : new NodeBusy(node));
    const { client, clock } = clientInMemory(t, 3, respond);
    const refused = assert.rejects(client.publish(ada, publish), { code: 'OVERLOADED' });
    for (let i = 0; i < 50; i++) await nextTurn().then(() => clock.advance(10));
    await refused;
  }
});

for (const kinds of [
  ['busy', 'timeout'],
  ['timeout', 'busy'],
  ['busy', 'broken'],
  ['broken', 'busy'],
]) {
  test(`a write that was sent is not reported as rejected: ${kinds.join(', then ')}`, async (t) => {
    const { client, sent } = clientInMemory(t, 2, ({ node }) => {
      const kind = kinds[node === sent[0].node ? 0 : 1];
      return kind === 'busy' ? new NodeBusy(node) : new NodeFailure(kind, node);
    });
    const code = kinds.includes('timeout') ? 'UPSTREAM_TIMEOUT' : 'UPSTREAM_FAILED';
    await assert.rejects(client.erase(ada, { ids: [unknownId] }), { code });
  });
}

test('a lookup with a consistency token needs no response of a busy node', async (t) => {
  const absent = { items: [null], erased: [], token: '' };
  const { client, sent } = clientInMemory(t, 2, ({ node }) => (node === sent[0].node ? absent : new NodeBusy(node)));
  assert.equal(await client.message(ada, unknownId, 'token'), undefined);
  assert.equal(sent.length, 2);
});

test('the publishes of a stream leave a busy node, instead of timing out without having been sent', async (t) => {
  const { client, sent } = clientInMemory(t, 1, () => new GrapevineError('FORBIDDEN', 'This ends the call.'));
  await assert.rejects(client.publish(ada, publish, 'stream'), { code: 'FORBIDDEN' });
  assert.equal(sent[0].leavesIfBusy, true);
});

test('publishes that give up at a stalled node do not bring back those without keys', async (t) => {
  const full = new GrapevineError('DISK_FULL', 'The disk is full.');
  const stuck = Promise.withResolvers();
  const { client, clock, sent } = clientInMemory(t, 2, ({ node }) => {
    if (sent.length === 1) return stuck.promise;
    return node === sent[0].node ? new NodeBusy(node) : full;
  });
  const withKey = { messages: [{ topic: 'news', body: 'x', idempotencyKey: 'k' }] };
  const first = assert.rejects(client.publish(ada, { ...withKey, acks: 2 }));
  await until(() => sent.length === 1);
  clock.advance(300);
  await assert.rejects(client.publish(ada, withKey), { code: 'DISK_FULL' });
  await assert.rejects(client.publish(ada, publish), { code: 'DISK_FULL' });
  assert.deepEqual(
    sent.slice(1, 4).map(({ node }) => node === sent[0].node),
    [true, false, false],
  );
  stuck.resolve(full);
  await first;
});

test('a call that only one node can serve keeps waiting for a connection', async (t) => {
  const { client, caller, reads } = await startBusyNode(t);
  const hurried = { ...caller, deadlineMs: systemClock.monotonicMs() + 1_000 };
  await assert.rejects(client.callAt(hurried, 'node-0', 'root', {}), { code: 'UPSTREAM_TIMEOUT' });
  assert.equal(reads.length, readConnections);
});

for (const isBusy of [true, false]) {
  test(`a node that fails its health check ${isBusy ? 'because it is busy does not hang' : 'hangs'}`, async () => {
    const clock = new ManualClock();
    const silence = new NodeFailure('timeout', 'no response');
    const request = ({ isLongPoll }) => Promise.reject(isBusy && !isLongPoll ? new NodeBusy('node') : silence);
    using call = new HungNodeWatch({ url: 'node', request }, clock).watch(undefined);
    clock.advance(1_000);
    await nextTurn();
    assert.equal(call.signal.aborted, !isBusy);
  });
}
