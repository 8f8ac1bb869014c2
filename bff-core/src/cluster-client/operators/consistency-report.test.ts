import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { ada, type ClientUnderTest, startClient } from '../cluster-client.fixture.ts';
import { type ConsistencyReport, consistencyReport } from './consistency-report.ts';

const draft = { topic: 't', body: 'hello' };
/** With time for a busy machine. */
const reportOf = ({ client }: ClientUnderTest, caller = ada) => consistencyReport(client, caller, 60_000);
const pairsOf = ({ pairs }: ConsistencyReport) => pairs.map(({ a, b, state, by }) => `${a} ${b} ${state} ${by}`);

function node({ cluster }: ClientUnderTest, index: number) {
  const found = cluster.nodes[index];
  assert.ok(found !== undefined);
  return found;
}

/** Returns a caller whose time is up when the test aborts the controller that this adds to `timeouts`. */
const endedBy = (timeouts, caller) => ({
  ...caller,
  signal: timeouts[timeouts.push(new AbortController()) - 1].signal,
});

test('replicas with the same messages are equal, including empty ones', async () => {
  await using under = await startClient();
  assert.equal((await reportOf(under)).verdict, 'equal');
  await under.client.publish(ada, { messages: [draft, draft] });
  const report = await reportOf(under);
  assert.equal(report.verdict, 'equal');
  assert.deepEqual(pairsOf(report), ['node-1 node-2 equal 0', 'node-1 node-3 equal 0', 'node-2 node-3 equal 0']);
  assert.deepEqual(
    report.nodes.map(({ name, state, reachable, messages }) => [name, state, reachable, messages]),
    ['node-1', 'node-2', 'node-3'].map((name) => [name, 'alive', true, 2]),
  );
  assert.equal(new Set(report.nodes.map(({ root }) => root)).size, 1);
});

test('a replica that lacks entries is behind, with their number', async () => {
  await using under = await startClient();
  await under.client.publish(ada, { messages: [draft] });
  const cut = node(under, 2);
  cut.connected = false;
  cut.state = 'dead';
  await under.client.requireReachable();
  await under.client.publish(ada, { messages: [draft, draft, draft] });
  cut.state = 'alive';
  const report = await reportOf(under);
  assert.equal(report.verdict, 'behind');
  assert.deepEqual(pairsOf(report).slice(1), ['node-1 node-3 ahead 3', 'node-2 node-3 ahead 3']);
});

test('a replica reports its own catch-up and corruption', async () => {
  await using under = await startClient();
  const catchUp = { from: 'node-1', entries: 5, of: 9, bytesPerSecond: 100 };
  node(under, 2).reported.catchUp = catchUp;
  const { nodes } = await reportOf(under);
  assert.deepEqual(
    nodes.map((one) => one.catchUp),
    [null, null, catchUp],
  );
  node(under, 0).reported.quarantined = 2;
  const { nodes: later } = await reportOf(under);
  assert.deepEqual(
    later.map((one) => one.quarantined),
    [2, 0, 0],
  );
  node(under, 0).reported.mendedViews = 3;
  const { nodes: mended } = await reportOf(under);
  assert.deepEqual(
    mended.map((one) => one.mendedViews),
    [3, 0, 0],
  );
  node(under, 2).reported.trouble = 'Its disk is full.';
  const { nodes: full } = await reportOf(under);
  assert.deepEqual(
    full.map((one) => one.trouble),
    [null, null, 'Its disk is full.'],
  );
  node(under, 1).reported.forks = 1;
  assert.equal((await reportOf(under)).verdict, 'forked', 'as long as one of them knows of a fork');
});

test('a replica with another history is forked, at any size', async () => {
  await using under = await startClient();
  await under.client.publish(ada, { messages: [draft, draft] });
  await node(under, 1).fork();
  const cut = node(under, 1);
  cut.connected = false;
  const report = await reportOf(under);
  assert.equal(report.verdict, 'forked');
  assert.deepEqual(pairsOf(report), ['node-1 node-2 forked 0', 'node-1 node-3 equal 0', 'node-2 node-3 forked 0']);
});

test('a node that does not respond is unreachable; the others are still compared', async () => {
  await using under = await startClient();
  await under.client.publish(ada, { messages: [draft] });
  await node(under, 0).stop();
  const report = await reportOf(under);
  assert.equal(report.verdict, 'unreachable');
  assert.deepEqual(pairsOf(report), [
    'node-1 node-2 unreachable 0',
    'node-1 node-3 unreachable 0',
    'node-2 node-3 equal 0',
  ]);
  assert.deepEqual([report.nodes[0]?.reachable, report.nodes[0]?.root, report.nodes[0]?.messages], [false, null, null]);
});

test('a fork is shown even when another node cannot be reached', async () => {
  await using under = await startClient();
  await under.client.publish(ada, { messages: [draft] });
  await node(under, 1).fork();
  await node(under, 0).stop();
  assert.equal((await reportOf(under)).verdict, 'forked');
});

test('a node that hangs does not use up the time for comparing the others', async (t) => {
  await using under = await startClient();
  const { client } = under;
  await client.publish(ada, { messages: [draft] });
  await node(under, 1).fork();
  node(under, 1).connected = false;
  await client.publish(ada, { messages: [draft] });
  const timeouts = [];
  t.mock.method(client, 'within', (caller) => endedBy(timeouts, caller));
  const calls = [];
  const unlessHung =
    (ask) =>
    (caller, name, ...rest) => {
      if (name !== 'node-3') return calls[calls.push(ask(caller, name, ...rest)) - 1];
      return once(caller.signal, 'abort').then(() => Promise.reject(caller.signal.reason));
    };
  const report = consistencyReport(
    {
      call: client.call.bind(client),
      rootAt: client.rootAt.bind(client),
      within: client.within,
      callAt: unlessHung(client.callAt.bind(client)),
      member: unlessHung(client.member.bind(client)),
    },
    ada,
  );
  await until(() => calls.length === 4);
  await Promise.all(calls);
  for (const timeout of timeouts) timeout.abort(new DOMException('Too late.', 'TimeoutError'));
  assert.equal(pairsOf(await report)[0], 'node-1 node-2 forked 0');
});

test('a node that hangs when it is asked for the members does not use up the time of the others', async (t) => {
  await using under = await startClient();
  const { client } = under;
  const timeouts = [];
  t.mock.method(client, 'within', (caller) => endedBy(timeouts, caller));
  const call = client.call.bind(client);
  t.mock.method(client, 'call', async (...args) => {
    const response = await call(...args);
    for (const timeout of timeouts) timeout.abort(new DOMException('Too late.', 'TimeoutError'));
    return response;
  });
  assert.equal((await consistencyReport(client, ada)).verdict, 'equal');
});

test('names a node whose name a second process uses, even if only one other node hears that process', async () => {
  await using under = await startClient();
  assert.deepEqual((await reportOf(under)).contestedNames, []);
  const copy = { ...node(under, 0).service.replica.membership.self, origin: 'c'.repeat(32), bootEpoch: 1 };
  const { membership } = node(under, 2).service.replica;
  for (const heartbeat of [1, 2]) membership.merge([{ ...copy, heartbeat }], copy.origin, systemClock.monotonicMs());
  assert.deepEqual((await reportOf(under)).contestedNames, ['node-1']);
});

test('ignores members that have left', async () => {
  await using under = await startClient();
  node(under, 2).state = 'left';
  const report = await reportOf(under);
  assert.equal(report.verdict, 'equal');
  assert.deepEqual(
    report.nodes.map(({ name }) => name),
    ['node-1', 'node-2'],
  );
});

test('a caller without permission gets an error instead of a report', async () => {
  await using under = await startClient();
  const reader = { identity: { subject: 'bob', scopes: ['messages:read' as const] } };
  await assert.rejects(reportOf(under, reader), (error) => {
    return error instanceof GrapevineError && error.code === 'FORBIDDEN';
  });
});

test('a report that leaves members out is never equal, and has those that are not alive', async () => {
  const reportFor = (count, down?) => {
    const names = Array.from({ length: count }, (_, i) => `node-${i + 1}`);
    const members = names.map((name) => ({ name, state: name === down ? 'dead' : 'alive' }));
    const callAt = async (_caller, name) =>
      name === down ? Promise.reject(new GrapevineError('UNAVAILABLE', 'It is down.')) : { root: 'r', heads: [] };
    const cluster = { call: async () => ({ members }), callAt, member: async () => ({}), within: (caller) => caller };
    return consistencyReport(cluster, ada);
  };
  assert.deepEqual([(await reportFor(64)).verdict, (await reportFor(65)).verdict], ['equal', 'unreachable']);
  const { nodes } = await reportFor(65, 'node-65');
  assert.deepEqual([nodes.length, nodes.at(-1)?.name, nodes.at(-1)?.reachable], [64, 'node-65', false]);
});
