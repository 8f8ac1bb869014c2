/** The library's calls through the gateway, at a cluster that executes only persisted operations and lists none. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { connect, type Grapevine, type PageFilter, type TokenSource } from '@grapevine/client/connect.ts';
import { memoryStorage } from '@grapevine/client/publishing/memory-storage.fixture.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { errorOf, request } from '../../clients.ts';
import { type Cluster, startCluster, stopCluster } from '../../cluster.ts';
import { grapevine as grapevineCommand } from '../../command.ts';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
let cluster: Cluster;
/** `narrow` and `wide` are tokens of ada, for the topics `rooms/a` and `rooms/*`. */
let narrow: string;
let wide: string;
let grapevine: Grapevine;

before(async () => {
  const { path: dataDir } = resources.use(await temporaryFolder());
  const environment = { GRAPEVINE_BFF_WEB__PERSISTED_ONLY: 'true' };
  cluster = resources.adopt(await startCluster({ dataDir, single: true, environment }), stopCluster);
  const tokenFor = async (topics: string, ...scopes: string[]): Promise<string> => {
    const scope = ['read', 'write', 'erase'].map((verb) => `messages:${verb}:${topics}`).concat(scopes);
    const flags = ['--subject', 'ada', '--scope', scope.join(' '), '--data-dir', dataDir];
    return (await grapevineCommand('token', ...flags)).stdout.trim();
  };
  [narrow, wide] = await Promise.all([tokenFor('rooms/a'), tokenFor('rooms/*', 'queues:work')]);
  grapevine = resources.use(client(wide));
});

function client(token: TokenSource, options = {}): Grapevine & Disposable {
  const connected = connect({ url: cluster.gateway, token, ...options });
  return Object.assign(connected, { [Symbol.dispose]: () => connected.close() });
}

test('the cluster executes no other documents', async () => {
  const response = await request(`${cluster.gateway}/web/graphql`, {
    token: wide,
    json: { query: '{ a: __typename }' },
  });
  assert.equal(errorOf(response)?.code, 'OPERATION_NOT_ALLOWED');
});

test('a message is published, received, read by its id, proved and erased', async () => {
  const [messages, erasures] = [grapevine.subscribe('rooms/once'), grapevine.erasures('rooms/once')];
  const { id, idMayChange } = await grapevine.publish('rooms/once', { crates: 4 }, { key: 'order' });
  assert.equal(typeof idMayChange, 'boolean');
  const { consistencyToken: _token, ...received } = (await messages.next()).value;
  assert.deepEqual(await grapevine.message(id), received);
  assert.deepEqual((await grapevine.state('rooms/once')).messages.get('order'), received);
  assert.ok((await grapevine.topics()).includes('rooms/once'));
  assert.partialDeepStrictEqual(await grapevine.proof(id), { id });

  using outsider = client(narrow);
  assert.equal(await outsider.message(id), undefined);
  await assert.rejects(outsider.erase(id), { code: 'NOT_FOUND' });
  await assert.rejects(grapevine.message('no id'), { code: 'INVALID_ARGUMENT' });

  assert.ok((await grapevine.erase(id)).heldBy >= 1);
  await assert.rejects(grapevine.message(id), { code: 'ERASED' });
  assert.equal((await erasures.next()).value.id, id);
  assert.deepEqual(await grapevine.count('rooms/once'), { count: 0, exact: true });
  await Promise.all([messages.return(), erasures.return()]);
});

test('pages are filtered by key, author, headers and time', async () => {
  using other = client(cluster.tokens.web);
  const topic = 'rooms/filtered';
  await grapevine.publish(topic, 'first', { key: 'rare' });
  await Promise.all(Array.from({ length: 600 }, () => grapevine.publish(topic, 'usual', { key: 'usual' })));
  await other.publish(topic, 'second', { key: 'rare', headers: { kind: 'edit' } });
  const { messages } = await other.messages(topic, { filter: { key: 'rare' } });
  const [first, second] = messages;
  assert.deepEqual([first.body, second?.body], ['first', 'second']);
  const newest = async (filter: PageFilter) =>
    (await other.messages(topic, { last: 2, filter })).messages.map(({ body }) => body);
  assert.deepEqual(await newest({ author: second.author }), ['second']);
  assert.deepEqual(await newest({ headers: { kind: 'edit' } }), ['second']);
  assert.deepEqual(await newest({ key: 'rare', from: second.createdAt }), ['second']);
  assert.deepEqual(await newest({ key: 'rare', until: second.createdAt }), ['first']);
  await assert.rejects(newest({ from: new Date('no date') }), TypeError);
});

test('counts begin at the end of a page, or at a message of a subscription', async () => {
  const topic = 'rooms/unread';
  await grapevine.publish(topic, 'read in a page');
  const { endCursor } = await grapevine.messages(topic, { last: 1 });
  const messages = grapevine.subscribe(topic);
  await grapevine.publishAll(['read live', 'unread', 'unread too'].map((body) => ({ topic, body })));
  const { consistencyToken } = (await messages.next()).value;
  await messages.return();
  const counts = [{}, { after: endCursor }, { since: consistencyToken }].map((from) => grapevine.count(topic, from));
  assert.deepEqual(
    await Promise.all(counts),
    [4, 3, 2].map((count) => ({ count, exact: true })),
  );
});

test('bytes reach readers and workers by every way to publish, and too many do not block an outbox', async () => {
  const topic = 'rooms/files';
  const bytes = Uint8Array.of(0x89, 0, 0xff);
  const blob = new Blob([bytes], { type: 'image/png' });
  await grapevine.publish(topic, blob);
  await grapevine.publishAll([blob, bytes].map((body) => ({ topic, body })));
  const refused: string[] = [];
  const outbox = grapevine.outbox({
    storage: memoryStorage(),
    onRefused: ({ error }) => void refused.push(error.code),
  });
  await outbox.publish(topic, new Blob([new Uint8Array(2_000_000)]));
  await outbox.publish(topic, blob);
  await outbox.flushed();
  assert.deepEqual(refused, ['PAYLOAD_TOO_LARGE']);

  const expected = ['image/png', 'image/png', 'application/octet-stream', 'image/png'].map((type) => [type, bytes]);
  const { messages } = await grapevine.messages(topic);
  assert.deepEqual(
    messages.map((message) => [message.contentType, message.bytes]),
    expected,
  );
  const jobs: unknown[] = [];
  const done = new AbortController();
  const handle = (job): void => void (jobs.push([job.contentType, job.bytes]) === expected.length && done.abort());
  await grapevine.queue(topic).work(handle, { signal: done.signal });
  assert.deepEqual(jobs, expected);
});

test('after renewToken, calls and open subscriptions have the new permissions', async () => {
  const [issued, troubles] = [[narrow, wide], []];
  using joining = client(() => issued.shift(), { onConnection: (error) => troubles.push(error) });
  const messages = joining.subscribe('rooms/*');
  await messages.ready;
  await grapevine.publish('rooms/a', 'before');
  assert.equal((await messages.next()).value.body, 'before');
  await joining.renewToken();
  await joining.publish('rooms/b', 'after');
  assert.equal((await messages.next()).value.body, 'after');
  await assert.rejects(joining.renewToken(), { code: 'UNAUTHENTICATED' });
  await joining.publish('rooms/b', 'with the last token');
  assert.equal((await messages.next()).value.body, 'with the last token');
  assert.deepEqual(troubles, []);
});

test('a forbidden publish or subscription is tried with one more token', async () => {
  const flags = ['--subject', 'ada', '--scope', 'messages:write:x', '--data-dir', cluster.dataDir];
  const writeOnly = (await grapevineCommand('token', ...flags)).stdout;
  const { consistencyToken: since } = await grapevine.messages('rooms/c');
  await grapevine.publish('rooms/c', 'welcome');
  for (const call of [
    (one: Grapevine) => one.publish('rooms/c', 'hello'),
    (one: Grapevine) => one.subscribe('rooms/c', { since }).next(),
  ]) {
    const issued = [writeOnly, writeOnly, wide];
    using joining = client(() => issued.shift());
    await assert.rejects(call(joining), { code: 'FORBIDDEN' });
    assert.deepEqual(issued, [wide]);
    await call(joining);
  }
});

test('a signal that is forbidden on the WebSocket is tried with one more token', async () => {
  const issued = [narrow, wide];
  using joining = client(() => issued.shift());
  const signals = grapevine.signals('rooms/c');
  await Promise.all([signals.ready, joining.signals('rooms/a').ready]);
  await joining.signal('rooms/c', 'typing');
  assert.equal((await signals.next()).value.body, 'typing');
});
