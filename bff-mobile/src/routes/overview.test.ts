import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { limits } from '@grapevine/shared/contracts/limits.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { corruptTopic } from '@grapevine/test/fixtures/nodes/corrupt-topic.ts';
import { type MobileUnderTest, post, startMobile } from '../mobile.fixture.ts';
import { overviewSchema } from './overview.ts';

let mobile: MobileUnderTest;
before(async () => {
  mobile = await startMobile(1);
});
after(() => mobile.stop());

const as = (subject, scopes = ['messages:read']) => mobile.identity({ subject, scopes });
const json = async (path, init = {}) => (await mobile.call(path, init)).json();
const overview = async (body, search = '', headers = as('bob')) =>
  overviewSchema.strict().parse(await json(`/overview${search}`, post(body, headers)));
const brief = ({ items }) => items.map(({ topic, last, unread }) => `${topic} ${last?.body} ${unread}`);

test('20 rooms take one call to a node and at most 6 kB, and a sync from the token gets just what came later', async () => {
  const rooms = Array.from({ length: 20 }, (_, i) => `rooms/r${String(i).padStart(2, '0')}`);
  const send = (body) => {
    const items = rooms.map((topic) => ({ topic, body, idempotencyKey: `${topic} ${body}` }));
    return json('/outbox', post({ items }));
  };
  const { token: since } = await send('read');
  await send('See you at eight?');
  await mobile.publish('roomsmith', 'not a room');
  const [node] = mobile.cluster.nodes;
  node.requests.length = 0;
  const screen = await overview({ topics: ['rooms/*'], positions: rooms.slice(1).map((topic) => ({ topic, since })) });
  assert.equal(node.requests.filter(({ caller }) => caller.subject === 'bob').length, 1);
  assert.deepEqual(
    brief(screen),
    rooms.map((room, i) => `${room} See you at eight? ${i === 0 ? 2 : 1}`),
  );
  assert.equal(screen.next, null);
  assert.ok(gzipSync(JSON.stringify(screen)).length < 3_000);
  const { id } = await mobile.publish('rooms/r07', 'later');
  const { items } = await json(`/sync?topics=rooms/*&since=${screen.token}`);
  assert.deepEqual(
    items.map((message) => message.id),
    [id],
  );
});

test('a message that arrives during the request is left to the sync', async (t) => {
  await mobile.publish('busy', 'first');
  const publishMeanwhile = async (entries) => {
    await mobile.publish('busy', 'meanwhile');
    return entries;
  };
  t.mock.method(mobile.cluster.nodes[0].service.bodies, 'complete', publishMeanwhile, { times: 1 });
  const screen = await overview({ topics: ['busy'] });
  const { items } = await json(`/sync?topics=busy&since=${screen.token}`);
  assert.deepEqual([brief(screen), items.map(({ body }) => body)], [['busy first 1'], ['meanwhile']]);
});

test('it lists names and patterns in pages, without topics that are empty or not readable', async () => {
  for (const topic of ['list/a', 'list/b', 'list/c', 'list/secret']) await mobile.publish(topic, 'x');
  const reader = as('bob', ['messages:read:list/a', 'messages:read:list/b*', 'messages:read:list/c']);
  const body = { topics: ['list/c', 'list/none', 'list/*'] };
  const first = await overview(body, '?limit=2', reader);
  const second = await overview(body, `?limit=2&after=${first.next}`, reader);
  assert.deepEqual([brief(first), brief(second), second.next], [['list/a x 1', 'list/b x 1'], ['list/c x 1'], null]);
  assert.deepEqual(brief(await overview({ topics: ['list/a'] }, '', as('ada'))), ['list/a x 0']);
});

test('it takes 100 names, even if they are too long for a URL', async () => {
  const topics = Array.from({ length: 100 }, (_, i) => `long/${String(i).padStart(36, '0')}`);
  await mobile.publish(topics[99], 'x');
  assert.deepEqual(brief(await overview({ topics })), [`${topics[99]} x 1`]);
  assert.equal((await json('/overview', post({ topics: ['a b'] }))).code, 'INVALID_TOPIC');
});

test('it shows a message that was just sent, before other nodes have it', async (t) => {
  const three = await startMobile(3);
  t.after(() => three.stop());
  for (const node of three.cluster.nodes) node.connected = false;
  // Reads follow a write for only a second, which a busy machine can spend between two requests.
  const nowMs = performance.now();
  t.mock.method(performance, 'now', () => nowMs);
  for (let i = 0; i < 12; i++) {
    await three.publish('sent', `${i}`);
    assert.deepEqual(brief(await (await three.call('/overview', post({}))).json()), [`sent ${i} 0`]);
  }
});

test('an erased message is not the last one', async () => {
  await mobile.publish('erasing', 'kept');
  const { id } = await mobile.publish('erasing', 'erased');
  await mobile.call(`/messages/${id}`, { method: 'DELETE' });
  assert.equal((await overview({ topics: ['erasing'] })).items[0].last.body, 'kept');
});

test('the page of an end user ends before its messages exceed the limit', async () => {
  // JSON takes six bytes for each of these characters.
  const body = '\u0001'.repeat(80_000);
  const count = Math.ceil(limits.endUserPageBytes / (6 * body.length));
  for (let i = 0; i < count; i++) await mobile.publish(`large/${i}`, body);
  const { items, next } = await overview(
    { topics: ['large/*'] },
    '',
    as('bob', ['messages:read:large/*', 'messages:post']),
  );
  assert.deepEqual([items.length, next], [count - 1, `large/${count - 2}`]);
});

test('a sync starts at the token of a page, and errors tell it from the cursor', async () => {
  await mobile.publish('places', 'old');
  const { token, resume } = await json('/topics/places/messages?before=end');
  await mobile.publish('places', 'new');
  const { items } = await json(`/sync?topics=places&since=${token}`);
  assert.deepEqual(
    items.map(({ body }) => body),
    ['new'],
  );
  const position = [{ topic: 'places', since: resume }];
  const notToken = 'expected a consistency token, found a cursor';
  const notCursor = 'expected a cursor, found a consistency token';
  for (const [expected, path, init] of [
    [`since: ${notToken}`, `/sync?since=${resume}`],
    [`since: ${notToken}`, `/sync?since=${resume}&wait=1`],
    [`since: ${notToken}`, `/topics/places/count?since=${resume}`],
    [`items.0.since: ${notToken}`, '/unread', post({ items: position })],
    [`positions.0.since: ${notToken}`, '/overview', post({ positions: position })],
    [`grapevine-consistency: ${notToken}`, '/topics', { headers: { 'grapevine-consistency': resume } }],
    [`after: ${notCursor}`, `/topics/places/messages?after=${token}`],
    [`before: ${notCursor}`, `/topics/places/state?before=${token}`],
    [`after: ${notCursor}`, `/topics/places/count?after=${token}`],
    ['since: expected a consistency token exactly as it was received', '/sync?since=now'],
  ]) {
    const { code, detail } = await json(path, init);
    assert.deepEqual([code, detail.slice(0, expected.length)], ['INVALID_CURSOR', expected], path);
  }
});

/** Lets the node find the last message of `topic` without its body, for which the archive returns `fetch()`. */
function archiveTopic(t, { service: { views, bodies } }, topic, fetch) {
  const [page, complete] = [views.page.bind(views), bodies.complete.bind(bodies)];
  const bodiless = ({ id, entry }) => ({ id, entry: { ...entry, body: undefined } });
  t.mock.method(views, 'page', (query) => {
    const found = page(query);
    return query.topic === topic ? { ...found, items: found.items.map(bodiless) } : found;
  });
  t.mock.method(bodies, 'complete', (items) =>
    items.some(({ entry }) => entry.topic === topic) ? fetch() : complete(items),
  );
}

const down = () => Promise.reject(new GrapevineError('ARCHIVE_UNAVAILABLE', 'It is down.'));
const silent = () => new Promise(() => {});
for (const [name, fault, expected] of [
  ['archive-down', (...place) => archiveTopic(...place, down), 'undefined 1 true'],
  ['archive-silent', (...place) => archiveTopic(...place, silent), 'undefined 1 true'],
  ['damaged-last', (...place) => corruptTopic(...place, 'page'), 'undefined 1 true'],
  ['damaged-count', (...place) => corruptTopic(...place, 'newestSince'), 'x 0 false'],
]) {
  test(`${name}: only that topic is incomplete, by REST and GraphQL`, async (t) => {
    const topics = ['a', 'b', 'c'].map((room) => `${name}/${room}`);
    for (const topic of topics) await mobile.publish(topic, 'x');
    fault(t, mobile.cluster.nodes[0], topics[1]);
    const query = `{ overview(topics: ["${name}/*"]) { items { last { body } unread exact incomplete } } }`;
    const [byRest, { data }] = await Promise.all([
      overview({ topics }),
      json('/../graphql', post({ query }, as('bob'))),
    ]);
    for (const { items } of [byRest, data.overview]) {
      assert.deepEqual(
        items.map(({ last, unread, exact, incomplete = false }) => [`${last?.body} ${unread} ${exact}`, incomplete]),
        [
          ['x 1 true', false],
          [expected, true],
          ['x 1 true', false],
        ],
      );
    }
  });
}

test('a node reports its corrupted data, and another one sends the whole screen', async (t) => {
  const two = await startMobile(2);
  t.after(() => two.stop());
  await two.publish('room', 'x');
  const reporters = [];
  for (const node of two.cluster.nodes) {
    // Only the node that is asked first has the corruption.
    corruptTopic(t, node, 'room', 'page', () => {
      reporters.push(node.name);
      t.mock.restoreAll();
    });
  }
  const { items } = await (await two.call('/overview', post({ topics: ['room'] }))).json();
  assert.deepEqual([items[0].last?.body, items[0].incomplete, reporters.length], ['x', undefined, 1]);
});
