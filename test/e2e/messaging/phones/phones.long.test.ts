/** What the guides to REST and to mobile apps promise, with the tokens of end users. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { json } from 'node:stream/consumers';
import { after, before, test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { connect, type Grapevine } from '@grapevine/client/connect.ts';
import { useUnread } from '@grapevine/client/react/hooks.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../fixtures/until.ts';
import { tokenOf } from '../../auth/revocation/credentials.ts';
import { request } from '../../clients.ts';
import { type Cluster, startCluster, stopCluster } from '../../cluster.ts';
import { recipesIn, runRecipe } from '../../recipes.ts';
import { installWindow, mount } from '../react-hooks/mount.ts';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
let cluster: Cluster;
let operator: Grapevine;
let ada: Grapevine;
let bob: Grapevine;

const tokenWith = (subject, scope) => tokenOf(cluster.dataDir, subject, { scope });
const clientWith = (token) => resources.adopt(connect({ url: cluster.gateway, token }), (one) => one.close());
const rest = async (token, path, options) =>
  (await request(`${cluster.gateway}/mobile/v1${path}`, { token, ...options })).body;

before(async () => {
  const { path: dataDir } = resources.use(await temporaryFolder());
  cluster = resources.adopt(await startCluster({ dataDir, single: true, nodes: 1 }), stopCluster);
  operator = clientWith(cluster.tokens.operator);
  ada = clientWith(await tokenWith('ada', 'messages:read messages:post'));
  bob = clientWith(await tokenWith('bob', 'messages:read messages:post'));
});

test('the unread counts of many topics equal those of useUnread', async () => {
  const token = await tokenWith('ada', 'messages:read:unread/*');
  const edit = { key: 'k', headers: { 'edit-of': new Date(0).toISOString() } };
  const many = (topic, length) => bob.publishAll(Array.from({ length }, (_, i) => ({ topic, body: `${i}` })));
  /** What happens in each topic after Ada has read one message with the key `k`, and the count that results. */
  const histories = {
    nothing: [0, async () => {}],
    others: [2, (topic) => many(topic, 2)],
    own: [0, (topic) => ada.publish(topic, 'mine')],
    edited: [0, (topic) => bob.publish(topic, 'corrected', edit)],
    versions: [1, (topic) => bob.publishAll(['a', 'b'].map((body) => ({ topic, body, key: 'new' })))],
    deleted: [0, (topic) => bob.publishAll(['a', ''].map((body) => ({ topic, body, key: 'new' })))],
    empty: [1, (topic) => bob.publish(topic, '')],
    erased: [0, async (topic) => bob.erase((await bob.publish(topic, 'oops')).id)],
    full: [99, (topic) => many(topic, 99)],
    overflowing: [99, (topic) => many(topic, 100)],
  };
  const items = [];
  const expected = [];
  for (const [name, [count, happen]] of Object.entries(histories)) {
    const topic = `unread/${name}`;
    await bob.publish(topic, 'read', { key: 'k' });
    items.push({ topic, since: (await rest(token, `/sync?topics=${topic}`)).token });
    await happen(topic);
    // A hook shows 0 also before it has counted.
    if (count < 99) await operator.publish(topic, 'last');
    expected.push({ topic, count: Math.min(99, count + 1), exact: name !== 'overflowing' });
  }
  assert.deepEqual(await rest(token, '/unread', { json: { items } }), { items: expected });

  await using _window = installWindow();
  using hooks = new DisposableStack();
  const mounted = items.map(({ topic, since }) =>
    hooks.use(mount({ client: ada }, () => useUnread(topic, { since, reader: 'ada' }))),
  );
  const shown = () => mounted.map(({ now: { count, exact } }, i) => ({ topic: items[i].topic, count, exact }));
  await until('useUnread shows the same counts', () => isDeepStrictEqual(shown(), expected));
});

test('unread counts start at the beginning, hide other topics, and refuse bad input', async () => {
  const token = await tokenWith('ada', 'messages:read:counted/*');
  for (const topic of ['counted/a', 'secret']) await bob.publish(topic, 'Hello');
  const count = (items) => rest(token, '/unread', { json: { items } });
  const { items } = await count([{ topic: 'counted/a', since: null }, { topic: 'secret' }]);
  assert.deepEqual(
    items.map((item) => item.count),
    [1, 0],
  );
  assert.equal((await count(Array(100).fill({ topic: 'counted/a' }))).items.length, 100);
  assert.equal((await count(Array(101).fill({ topic: 'counted/a' }))).code, 'INVALID_ARGUMENT');
  assert.equal((await count([{ topic: 'counted/*' }])).code, 'INVALID_ARGUMENT');
  assert.equal((await count([{ topic: 'counted/a', since: 'AAAA' }])).code, 'INVALID_CURSOR');
});

test('a sync skips the history of a newly joined room, and its pages have it', async () => {
  await bob.publish('clubs/new', 'earlier');
  const { token: since } = await rest(await tokenWith('ada', 'messages:read:clubs/old'), '/sync?topics=clubs/*');
  await bob.publish('clubs/new', 'later');
  const joined = await tokenWith('ada', 'messages:read:clubs/old messages:read:clubs/new');
  const bodiesIn = ({ items }) => items.map(({ body }) => body);
  const delta = await rest(joined, `/sync?topics=clubs/*&since=${since}`);
  assert.deepEqual(bodiesIn(delta), ['later']);
  const headers = { 'grapevine-consistency': delta.token };
  assert.deepEqual(bodiesIn(await rest(joined, '/topics/clubs%2Fnew/messages?before=end', { headers })), [
    'earlier',
    'later',
  ]);
});

test('a wait for a job ends on progress only with seenProgress', async (t) => {
  const token = await tokenWith('ada', 'messages:post:videos');
  const { id } = await ada.queue('videos').add('holiday');
  /** On a busy machine, the 20 s can run out. Like an app, this then asks again. */
  async function wait(query) {
    for (let attempt = 0; attempt < 4; attempt++) {
      const startMs = performance.now();
      const job = await rest(token, `/queues/videos/jobs/${id}?wait=20${query}`, { responseTimeoutMs: 60_000 });
      if (performance.now() - startMs < 19_000) return job;
    }
    assert.fail(`nothing has ended the wait ${query}`);
  }
  const finish = Promise.withResolvers();
  t.after(finish.resolve);
  const convert = async (job) => {
    await job.progress(0.5);
    return finish.promise;
  };
  const [plain, first] = [wait(''), wait('&seenProgress=')];
  operator.queue('videos').work(convert, { signal: t.signal }).catch(assert.ifError);
  const { state, progress } = await first;
  assert.deepEqual([state, progress], ['running', '0.5']);
  const second = wait('&seenProgress=0.5');
  assert.equal((await wait('&seenProgress=0.25')).progress, '0.5');
  finish.resolve('converted');
  for (const { result } of await Promise.all([plain, second])) assert.equal(result, '"converted"');
});

test('the recipe for push notifications reaches the others in every room, through failures and restarts', async (t) => {
  const [{ code }] = recipesIn('docs/how-to/mobile-recipes.md#send-push-notifications');
  const pushed = new Set();
  let requests = 0;
  const service = createServer(async (incoming, response) => {
    const { user, collapseId } = await json(incoming);
    const isUp = ++requests > 1;
    if (isUp) pushed.add(`${user} ${collapseId}`);
    response.writeHead(isUp ? 200 : 503).end();
  });
  await once(service.listen(0, '127.0.0.1'), 'listening');
  t.after(() => service.close().closeAllConnections());
  const start = () => {
    const stop = new AbortController();
    const variables = { PUSH_URL: `http://127.0.0.1:${service.address().port}` };
    const ended = assert.rejects(runRecipe(cluster, code, variables, AbortSignal.any([stop.signal, t.signal])), {
      name: 'AbortError',
    });
    return () => {
      stop.abort();
      return ended;
    };
  };
  const isIdle = async () => (await operator.queue('push/jobs').inspect()).depth === 0;

  await ada.publish('rooms/a', 'before the first start');
  const kill = start();
  await until('it has a position', async () => (await operator.state('push/position')).messages.size > 0, 120_000);
  const first = await ada.publish('rooms/a', 'Hello', { key: 'k' });
  await until('Bob is notified at the second attempt', async () => pushed.size === 1 && (await isIdle()), 120_000);
  await kill();
  await ada.publish('rooms/a', 'Hello!', { key: 'k', headers: { 'edit-of': new Date().toISOString() } });
  await ada.publish('rooms/a', '', { key: 'k' });
  const second = await bob.publish('rooms/b', 'meanwhile');
  const killAgain = start();
  await until('Ada is notified', async () => pushed.has(`ada ${second.id}`) && (await isIdle()), 120_000);
  await killAgain();
  assert.deepEqual([...pushed], [`bob ${first.id}`, `ada ${second.id}`]);
  assert.equal((await operator.messages('push/jobs')).messages.length, 2);
});
