/** What `useMessages` and `useUnread` show, against a real cluster. The test of the chat runs them in React. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { connect, type Grapevine } from '@grapevine/client/connect.ts';
import { memoryStorage } from '@grapevine/client/publishing/memory-storage.fixture.ts';
import { MessageWindow } from '@grapevine/client/react/message-window.ts';
import { followUnread } from '@grapevine/client/react/unread-count.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { systemRandom } from '@grapevine/shared/ports/random.ts';
import { signToken } from '../../../cli/src/tokens/sign-token.ts';
import { readTokenKey } from '../../../cli/src/tokens/token-keys.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { until } from '../../fixtures/until.ts';
import { startCluster, stopCluster } from '../cluster.ts';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
let ada: Grapevine;
let bob: Grapevine;
let gateway: string;

before(async () => {
  const { path: dataDir } = resources.use(await temporaryFolder());
  const cluster = resources.adopt(await startCluster({ dataDir, single: true, nodes: 1 }), stopCluster);
  gateway = cluster.gateway;
  const key = await readTokenKey(join(dataDir, 'secrets'), 'EdDSA');
  const clientOf = async (subject) => {
    const scopes = ['messages:read', 'messages:post'];
    const claims = { subject, scopes, ttlSeconds: 3_600, issuer: 'grapevine', audience: 'grapevine' };
    const token = await signToken(claims, 'EdDSA', key, systemClock, systemRandom);
    return resources.adopt(connect({ url: cluster.gateway, token }), (one) => one.close());
  };
  [ada, bob] = await Promise.all([clientOf('ada'), clientOf('bob')]);
});

/** Runs `follow` until the end of the test, as a mounted hook does. */
function mount(t, follow) {
  const mounted = { value: undefined };
  follow((value) => Object.assign(mounted, { value }), t.signal).catch((error) => assert.ok(t.signal.aborted, error));
  return mounted;
}

const numbers = (from, count) => Array.from({ length: count }, (_, i) => `${from + i}`);
const publishAll = (topic, bodies) => bob.publishAll(bodies.map((body) => ({ topic, body, key: body })));

test('only new messages of others are unread, until they are deleted', async (t) => {
  const topic = 'rooms/unread';
  const edit = { 'edit-of': new Date().toISOString() };
  await bob.publish(topic, 'read', { key: 'edited' });
  await bob.publish(topic, 'read', { key: 'ended' });
  const { consistencyToken: since } = await bob.messages(topic, { last: 1 });
  const first = await bob.publish(topic, 'unread', { key: 'first' });
  const unread = mount(t, followUnread(ada, topic, { since, reader: 'ada' }));
  await until(() => unread.value?.count === 1);

  await ada.publish(topic, 'her own');
  await bob.publish(topic, 'changed', { key: 'edited', headers: edit });
  await bob.publish(topic, '', { key: 'ended' });
  await publishAll(topic, ['second', 'third']);
  await bob.publish(topic, 'changed', { key: 'second', headers: edit });
  await bob.publish(topic, '', { key: 'third' });
  await bob.erase(first.id);
  // No earlier count is as high, so the count has passed all that came before.
  await publishAll(topic, numbers(0, 50));
  await until('51 unread messages', () => unread.value.count === 51);
  await bob.publish(topic, '', { key: '0' });
  await until('50 unread messages', () => unread.value.count === 50);
});

test('a count stops at 99, and continues when messages are erased', async (t) => {
  const topic = 'rooms/many';
  const results = await publishAll(topic, numbers(0, 100));
  await publishAll(topic, ['one more']);
  const unread = mount(t, followUnread(ada, topic, {}));
  await until(() => unread.value?.exact === false);
  assert.equal(unread.value.count, 99);
  for (const { id } of results.slice(0, 5)) await bob.erase(id);
  await publishAll(topic, ['last']);
  await until(() => unread.value.count === 97 && unread.value.exact);
});

test('a list that has dropped messages reads each of them again, with its edits', async (t) => {
  const topic = 'rooms/busy';
  const source = { client: ada, outbox: undefined, topic, pageSize: 100 };
  const list = mount(t, (show, signal) => new MessageWindow(source, show, signal).follow());
  await until(() => list.value?.isLoading === false);
  for (let from = 0; from < 1_100; from += 100) await publishAll(topic, numbers(from, 100));
  const [{ createdAt }] = (await bob.messages(topic, { first: 1 })).messages;
  await bob.publish(topic, 'edited', { key: '0', headers: { 'edit-of': createdAt.toISOString() } });
  await publishAll(topic, ['last']);
  await until(() => list.value.messages.at(-1)?.body === 'last');
  const bodies = () => list.value.messages.map(({ body }) => body);
  // It keeps all messages of a millisecond, so their number can vary.
  assert.ok(bodies().length < 1_000);
  assert.deepEqual(bodies(), [...numbers(0, 1_100), 'last'].slice(-bodies().length));

  await until(() => {
    list.value.loadOlder();
    return !list.value.hasOlder;
  });
  assert.deepEqual(bodies(), ['edited', ...numbers(1, 1_099), 'last']);
});

test('a list that is no longer live still shows what waits in the outbox', async (t) => {
  const topic = 'rooms/expired';
  const client = connect({ url: gateway, token: 'expired' });
  t.after(() => client.close());
  const outbox = client.outbox({ storage: memoryStorage() });
  const source = { client, outbox, topic, pageSize: 50 };
  const list = mount(t, (show, signal) => new MessageWindow(source, show, signal).follow());
  await until(() => list.value?.error?.code === 'UNAUTHENTICATED');
  await outbox.publish(topic, 'Hello', { idempotencyKey: 'first', headers: { 'write-id': 'first' } });
  await until(() => list.value.waiting.length === 1);
  assert.deepEqual([list.value.waiting[0].body, list.value.isLoading], ['Hello', false]);
});
