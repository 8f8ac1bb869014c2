import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { identityHeader } from '@grapevine/shared/contracts/headers.ts';
import { problemOf } from '@grapevine/shared/contracts/problem.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { shareOf } from '@grapevine/shared/identity/request-share.ts';
import { NodeBusy, NodeFailure } from '@grapevine/shared/node-calls/node-failure.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { ada, clientFor, clientInMemory, startScriptedNode } from './cluster-client.fixture.ts';
import { NodeDirectory } from './nodes/node-directory.ts';
import { NodeHealth } from './nodes/node-health.ts';

const places = 64;
const unknownId = 'a'.repeat(64);
const publish = { messages: [{ topic: 'news', body: 'x' }] };

const stored = { results: [], token: 'AQAA' };
const withKey = { messages: [{ topic: 'news', body: 'x', idempotencyKey: 'k' }] };

/** Starts a node that works on as many reads as it has places, and never ends them. */
async function startBusyNode(t) {
  const reads = [];
  const node = await startScriptedNode((request, response) =>
    request.method === 'GET' ? reads.push(response) : response.writeHead(201).end(JSON.stringify(stored)),
  );
  const client = clientFor([node.url], 120_000);
  const ending = new AbortController();
  const caller = { ...ada, signal: ending.signal };
  const calls = Array.from({ length: places }, () => client.messages(caller, 'news', {}).catch(() => {}));
  t.after(async () => {
    ending.abort();
    await Promise.all(calls);
    await client.stop();
    await node[Symbol.asyncDispose]();
  });
  await until(() => reads.length === places);
  return { node, client, caller, reads };
}

test('a call that finds no free place is rejected, and never sent', async (t) => {
  const { client, caller, reads } = await startBusyNode(t);
  const hurried = { ...caller, deadlineMs: systemClock.monotonicMs() + 1_000 };
  await assert.rejects(client.messages(hurried, 'late', {}), { code: 'OVERLOADED', retryAfterSeconds: 1 });
  void client.messages(caller, 'next', {}).catch(() => {});
  reads[0].writeHead(403).end(JSON.stringify(problemOf(new GrapevineError('FORBIDDEN', 'This frees a place.'))));
  await until(() => reads.length > places);
  assert.match(reads[places].req.url, /next/);
});

test('a call that only waits at its node leaves its place to the next one', async (t) => {
  const { client, caller, reads } = await startBusyNode(t);
  void client.messages(caller, 'next', {}).catch(() => {});
  reads[0].writeProcessing();
  await until(() => reads.length > places);
  assert.match(reads[places].req.url, /next/);
});

test('reads and writes have their own places', async (t) => {
  const { client, caller } = await startBusyNode(t);
  assert.equal((await client.publish(caller, publish)).acknowledged, true);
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

const pushbacks = {
  'has no free place': new NodeBusy('node'),
  'refuses it': new GrapevineError('OVERLOADED', 'The queue is full.'),
};
for (const [what, pushback] of Object.entries(pushbacks)) {
  test(`no publish leaves a node that ${what}`, async (t) => {
    const { client, sent } = clientInMemory(t, 3, () => pushback);
    for (const request of [publish, withKey, { ...withKey, acks: 2 }]) {
      await assert.rejects(client.publish(ada, request), { code: 'OVERLOADED' });
    }
    assert.deepEqual(nodesOf(sent), Array(3).fill(sent[0].node));
    await assert.rejects(client.publish(ada, publish, 'stream'), { code: 'OVERLOADED' });
    assert.equal(sent.length, 4);
  });
}

function nodesOf(sent) {
  return sent.map(({ node }) => node);
}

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

test('an erasure whose outcome is unknown is not reported as merely refused', async (t) => {
  const outcomes = [
    new NodeFailure('timeout', 'no response'),
    new GrapevineError('OVERLOADED', 'Full.'),
    new NodeBusy(''),
  ];
  const { client } = clientInMemory(t, 3, () => outcomes.shift());
  await assert.rejects(client.erase(ada, { ids: [unknownId] }), /An earlier attempt may have succeeded/);
});

test('a batch of several principals counts for none of them', async (t) => {
  const { client, sent } = clientInMemory(t, 1, () => new GrapevineError('FORBIDDEN', 'This ends the calls.'));
  const bob = { identity: { ...ada.identity, subject: 'bob' } };
  await Promise.allSettled([ada, bob].map((caller) => client.publish(caller, publish)));
  await Promise.allSettled([ada, ada].map((caller) => client.publish(caller, withKey)));
  assert.deepEqual(
    sent.map(({ headers }) => shareOf(headers[identityHeader]).caller),
    ['test', 'ada'],
  );
});

test('a node without a free place is checked, unless it has just said that it is busy', async (t) => {
  const { client, clock } = clientInMemory(t, 1, ({ node }) => new NodeBusy(node));
  const check = t.mock.method(NodeDirectory.prototype, 'check');
  t.mock.getter(NodeHealth.prototype, 'isBusy', () => clock.monotonicMs() === 0);
  const checksAfterCall = async () => {
    await assert.rejects(client.messages(ada, 'news', {}), { code: 'OVERLOADED' });
    return check.mock.callCount();
  };
  assert.equal(await checksAfterCall(), 0);
  clock.advance(100);
  assert.equal(await checksAfterCall(), 1);
});
