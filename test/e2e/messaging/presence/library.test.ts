import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { connect } from '@grapevine/client/connect.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../fixtures/until.ts';
import { type Cluster, startCluster, stopCluster } from '../../cluster.ts';
import { Line } from '../../start/examples/line.ts';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
let cluster: Cluster;
before(async () => {
  const { path: dataDir } = resources.use(await temporaryFolder());
  cluster = resources.adopt(await startCluster({ dataDir, single: true }), stopCluster);
});

const clientAt = (url) => resources.adopt(connect({ url, token: cluster.tokens.web }), (one) => one.close());
const statesOf = ({ members }) => members.map(({ state }) => state).sort();
const shows = (presence, ...states) => until(states.join(), () => statesOf(presence).join() === states.join());

test('members see each other join, change and leave; without a state, a client only watches', async () => {
  const client = clientAt(cluster.gateway);
  const watcher = await client.presence('lobby');
  const changes = watcher.changes();
  assert.deepEqual([watcher.members, watcher.count, watcher.id], [[], 0, undefined]);
  const ada = await clientAt(cluster.gateway).presence('lobby', { state: 'here' });
  const [member] = ada.members;
  assert.deepEqual([member.id, member.state], [ada.id, 'here']);
  const nothing = { joined: [], updated: [], left: [] };
  assert.deepEqual((await changes.next()).value, { ...nothing, joined: [member], members: [member], count: 1 });
  await Promise.all(['busy', 'idle', 'away'].map((state) => ada.update(state)));
  const away = { ...member, state: 'away' };
  assert.deepEqual((await changes.next()).value, { ...nothing, updated: [away], members: [away], count: 1 });
  ada.leave();
  assert.deepEqual((await changes.next()).value, { ...nothing, left: [away], members: [], count: 0 });
  const last = changes.next();
  client.close();
  assert.equal((await last).done, true);
});

test('after a lost connection, a member joins again with its last state, and learns what it has missed', async () => {
  await using line = await Line.to(cluster.gateway);
  const [client, other] = [clientAt(line.url), clientAt(cluster.gateway)];
  const bob = await other.presence('attic', { state: 'bob' });
  const cy = await other.presence('attic', { state: 'cy' });
  const ada = await client.presence('attic', { state: 'first' });
  const signals = client.signals('attic');
  await Promise.all([ada.update('ada'), signals.ready]);
  const { id } = ada;
  await line.cut();
  await shows(bob, 'bob', 'cy');
  cy.leave();
  await shows(bob, 'bob');
  await line.restore();
  await Promise.all([shows(bob, 'ada', 'bob'), shows(ada, 'ada', 'bob')]);
  assert.equal(bob.members.find(({ state }) => state === 'ada').id, id);
  let received: unknown;
  void signals.next().then(({ value }) => {
    received = value.body;
  });
  await until(() => other.signal('attic', 'back').then(() => received === 'back'));
  client.close();
});

test('signals arrive from clients with and without a WebSocket, and a loop can end while it waits', async () => {
  const reader = clientAt(cluster.gateway);
  const signals = reader.signals('chat');
  await signals.ready;
  await clientAt(cluster.gateway).signal('chat', { by: 'request' });
  assert.deepEqual((await signals.next()).value.body, { by: 'request' });
  await reader.signal('chat', 'by socket');
  assert.deepEqual((await signals.next()).value.body, 'by socket');
  const waiting = signals.next();
  await signals.return();
  assert.equal((await waiting).done, true);
});

test('refused calls throw their errors, and leave the member and its connection as they are', async () => {
  const client = clientAt(cluster.gateway);
  const ada = await client.presence('cellar', { state: 'ada' });
  const large = 'x'.repeat(5_000);
  await assert.rejects(ada.update(large), { code: 'PAYLOAD_TOO_LARGE' });
  await assert.rejects(client.signal('cellar', large), { code: 'PAYLOAD_TOO_LARGE' });
  await assert.rejects(client.signal('cellar', 1n), TypeError);
  await assert.rejects(client.presence('cellar', { state: large }), { code: 'PAYLOAD_TOO_LARGE' });
  await assert.rejects(client.presence('no topic'), { code: 'INVALID_TOPIC' });
  await assert.rejects(client.signals('no topic').ready, { code: 'INVALID_TOPIC' });
  await assert.rejects(client.presence('cellar', { signal: AbortSignal.abort() }), { name: 'AbortError' });
  await client.presence('cellar', { state: 'bob' });
  await shows(ada, 'ada', 'bob');
});

test('a signal or state that is larger than a message of the WebSocket fails alone', async () => {
  const client = clientAt(cluster.gateway);
  const presence = await client.presence('large', { state: 'here' });
  const large = 'x'.repeat(3 * 1024 * 1024);
  await Promise.all([
    assert.rejects(client.signal('large', large), { code: 'PAYLOAD_TOO_LARGE' }),
    assert.rejects(presence.update(large), { code: 'PAYLOAD_TOO_LARGE' }),
    client.signal('large', 'small'),
  ]);
});
