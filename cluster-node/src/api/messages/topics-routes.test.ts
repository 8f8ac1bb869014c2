import assert from 'node:assert/strict';
import test from 'node:test';
import { limits } from '@grapevine/shared/contracts/limits.ts';
import type { Message } from '@grapevine/shared/contracts/messages/message.ts';
import {
  type MessagesResponse,
  messagesResponseSchema,
  topicSchema,
  topicsResponseSchema,
} from '@grapevine/shared/contracts/node-api.ts';
import { closingPrefix, encodeToken } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { encodeCursor } from '@grapevine/shared/contracts/positions/cursor.ts';
import { hlcFromHex, hlcMs } from '@grapevine/shared/log/hlc.ts';
import { ManualClock, systemClock } from '@grapevine/shared/ports/clock.ts';
import { codeOf } from '@grapevine/test/fixtures/nodes/node-http.ts';
import { TestNode } from '@grapevine/test/fixtures/nodes/test-node.ts';
import { overviewHandler } from './overview-handler.ts';

const bodies = (count: number) => Array.from({ length: count }, (_, i) => ({ topic: 'a/b', body: `m${i}` }));

async function page(node: TestNode, query: string): Promise<MessagesResponse> {
  const answer = await node.get(`/v1/topics/a%2Fb/messages?${query}`);
  assert.equal(answer.status, 200, answer.text);
  return messagesResponseSchema.parse(answer.body);
}

const textsOf = (items: readonly Message[]): string[] => items.map(({ body }) => body);

test('lists topics by name, page by page', async () => {
  await using node = await TestNode.start();
  await node.publish({ messages: ['c', 'a', 'b'].map((topic) => ({ topic, body: '' })) });
  const first = topicsResponseSchema.parse((await node.get('/v1/topics?limit=2')).body);
  assert.deepEqual([first.items.map(({ name }) => name), first.next], [['a', 'b'], 'b']);
  assert.equal(first.token, encodeToken(node.service.views.vector()));
  const second = topicsResponseSchema.parse((await node.get(`/v1/topics?limit=2&after=${first.next}`)).body);
  assert.deepEqual([second.items.map(({ name }) => name), second.next], [['c'], null]);
});

test('an overview stops counting when its caller has left', async (t) => {
  await using node = await TestNode.start();
  await node.publish({ messages: ['a', 'b', 'c'].map((topic) => ({ topic, body: 'x' })) });
  const socket = { destroyed: false };
  const counts = t.mock.method(node.service.views, 'newestSince', () => {
    socket.destroyed = true;
    return [];
  });
  const identity = { subject: 'bob', scopes: ['messages:read'] };
  const exchange = { identity, request: { socket }, clock: systemClock, nextStep: async () => {} };
  await overviewHandler(node.service)({ topics: ['*'], positions: [], limit: 3 }, exchange);
  assert.equal(counts.mock.callCount(), 1);
});

test('an overview whose counts take seconds ends its page early, and the next page has the rest', async () => {
  await using node = await TestNode.start();
  await node.publish({ messages: ['a', 'b', 'c'].map((topic) => ({ topic, body: 'x' })) });
  const clock = new ManualClock();
  const identity = { subject: 'bob', scopes: ['messages:read'] };
  const exchange = { identity, request: { socket: {} }, clock, nextStep: async () => clock.advance(2_500) };
  const overview = (after) =>
    overviewHandler(node.service)({ topics: ['*'], positions: [], limit: 3, after }, exchange);
  const first = await overview();
  const second = await overview(first.next);
  const topicsOf = ({ items }) => items.map(({ topic }) => topic);
  assert.deepEqual([topicsOf(first), topicsOf(second), second.next], [['a', 'b'], ['c'], null]);
});

test('the entity tag of the topic list changes only after a publish', async () => {
  await using node = await TestNode.start();
  await node.publish({ messages: bodies(1) });
  const etag = (await node.get('/v1/topics')).headers.get('etag') ?? '';
  assert.equal((await node.get('/v1/topics', { 'if-none-match': etag })).status, 304);
  await node.publish({ messages: bodies(1) });
  assert.equal((await node.get('/v1/topics', { 'if-none-match': etag })).status, 200);
});

test('returns a topic, and 404 if it has no messages', async () => {
  await using node = await TestNode.start();
  const { results } = await node.publish({ messages: bodies(2) });
  const sum = results.reduce((total, { id }) => total + BigInt(`0x${id}`), 0n);
  const digest = BigInt.asUintN(256, sum).toString(16).padStart(64, '0');
  const answer = await node.get('/v1/topics/a%2Fb');
  assert.deepEqual(topicSchema.parse(answer.body), { name: 'a/b', count: 2, digest, lastHlc: results[1].hlc });
  const etag = answer.headers.get('etag') ?? '';
  assert.equal((await node.get('/v1/topics/a%2Fb', { 'if-none-match': etag })).status, 304);
  assert.equal((await node.get('/v1/topics/unheard-of')).status, 404);
});

test('returns all pages of a topic in both directions, without gaps or repetitions', async () => {
  await using node = await TestNode.start();
  await node.publish({ messages: bodies(7) });
  const forward = await page(node, 'limit=3');
  assert.deepEqual(textsOf(forward.items), ['m0', 'm1', 'm2']);
  assert.deepEqual([forward.hasPrevious, forward.hasNext, forward.topic.count], [false, true, 7]);
  const last = forward.items[2];
  assert.ok(last !== undefined);
  const next = await page(node, `limit=3&after=${encodeCursor(last)}`);
  assert.deepEqual(textsOf(next.items), ['m3', 'm4', 'm5']);
  const backward = await page(node, 'limit=3&direction=backward');
  assert.deepEqual(textsOf(backward.items), ['m4', 'm5', 'm6']);
  const [first] = backward.items;
  assert.ok(first !== undefined);
  const before = await page(node, `limit=9&direction=backward&before=${encodeCursor(first)}`);
  assert.deepEqual(textsOf(before.items), ['m0', 'm1', 'm2', 'm3']);
  assert.equal(before.token, node.service.root().token);
});

test('a topic without messages is an empty page', async () => {
  await using node = await TestNode.start();
  const { topic, items, hasNext, hasPrevious } = await page(node, '');
  assert.deepEqual([topic.name, topic.count, items, hasNext, hasPrevious], ['a/b', 0, [], false, false]);
});

test('replicas with the same messages return the same entity tag, which differs for other pages and later states', async () => {
  await using a = await TestNode.start();
  await using b = await TestNode.start({ joins: a });
  const tagOf = async (node: TestNode, query = ''): Promise<string> =>
    (await node.get(`/v1/topics/a%2Fb/messages?${query}`)).headers.get('etag') ?? '';
  await a.publish({ messages: bodies(3) });
  const tag = await tagOf(a);
  assert.match(tag, /^W\/"/);
  assert.equal(await tagOf(b), tag);
  const unchanged = await b.get('/v1/topics/a%2Fb/messages', { 'if-none-match': tag });
  assert.deepEqual([unchanged.status, unchanged.text, unchanged.headers.get('etag')], [304, '', tag]);
  const others = await Promise.all(['limit=3', 'direction=backward'].map((query) => tagOf(b, query)));
  await a.publish({ messages: bodies(1) });
  assert.equal(new Set([tag, ...others, await tagOf(a)]).size, 4);
});

test('rejects invalid names, cursors, limits and directions with separate errors', async () => {
  await using node = await TestNode.start();
  const cases = [
    ['/v1/topics/a%20b', 'INVALID_TOPIC'],
    ['/v1/topics/a%20b/messages', 'INVALID_TOPIC'],
    [`/v1/topics/${'x'.repeat(201)}/messages`, 'INVALID_TOPIC'],
    ['/v1/topics?after=%F0%9F%8D%87', 'INVALID_TOPIC'],
    ['/v1/topics/a/messages?after=x', 'INVALID_CURSOR'],
    ['/v1/topics/a/messages?before=', 'INVALID_CURSOR'],
    ['/v1/topics/a/messages?direction=up', 'INVALID_ARGUMENT'],
    ...['0', `${limits.pageSize + 1}`, '-1', '1.5', '1e1', '', 'ten', '0x5'].map((limit) => [
      `/v1/topics/a/messages?limit=${limit}`,
      'INVALID_ARGUMENT',
    ]),
  ] as const;
  for (const [path, code] of cases) {
    const answer = await node.get(path ?? '');
    assert.deepEqual([answer.status, codeOf(answer)], [400, code], path);
  }
});

test('filters messages by author, key and time', async () => {
  await using node = await TestNode.start();
  await node.publish({ messages: [...bodies(2), { topic: 'a/b', body: 'wanted', key: 'k' }, ...bodies(1)] });
  assert.deepEqual(textsOf((await page(node, 'key=k')).items), ['wanted']);
  assert.deepEqual((await page(node, 'author=nobody')).items, []);
  const newest = (await page(node, 'limit=1&direction=backward')).items[0];
  assert.ok(newest !== undefined);
  assert.equal((await page(node, `author=${newest.author}`)).items.length, 4);
  const ms = hlcMs(hlcFromHex(newest.hlc));
  assert.deepEqual((await page(node, `fromMs=${ms + 1}`)).items, []);
  assert.deepEqual((await page(node, `untilMs=${ms + 1}&limit=1&direction=backward`)).items, [newest]);
  assert.equal(codeOf(await node.get('/v1/topics/a%2Fb/messages?fromMs=-1')), 'INVALID_ARGUMENT');
});

test('a page of one author has its own entity tag', async () => {
  await using node = await TestNode.start();
  await node.publish({ messages: bodies(1) });
  const tags = [
    '',
    '?author=a',
    '?author=b',
    '?key=a',
    '?fromMs=1',
    '?untilMs=1',
    '?headers={"a":"1"}',
    '?headers={"a":"2"}',
  ].map(async (query) => (await node.get(`/v1/topics/a%2Fb/messages${query}`)).headers.get('etag'));
  assert.equal(new Set(await Promise.all(tags)).size, tags.length);
});

test('the state of a topic has the newest message of each key, and its own entity tags', async () => {
  await using node = await TestNode.start();
  const publish = (key: string, body: string) => node.publish({ messages: [{ topic: 'a/b', key, body }] });
  for (const [key = '', body = ''] of ['x1', 'y1', 'x2', 'z1', 'z']) await publish(key, body);
  const path = '/v1/topics/a%2Fb/state';
  const { body, headers } = await node.get(path);
  assert.deepEqual(textsOf(messagesResponseSchema.parse(body).items), ['1', '2']);
  const etag = headers.get('etag') ?? '';
  assert.equal((await node.get(path, { 'if-none-match': etag })).status, 304);
  await publish('x', '');
  const later = await node.get(path, { 'if-none-match': etag });
  assert.deepEqual(textsOf(messagesResponseSchema.parse(later.body).items), ['1']);
});

test('no count is made from a token with a closing that the node does not know yet', async (t) => {
  await using node = await TestNode.start();
  t.mock.method(node.service, 'waitFor', async (required) => required.size === 0);
  const since = encodeToken(new Map([[closingPrefix.padEnd(32, '0'), 1]]));
  for (const route of ['unread', 'count']) {
    assert.equal(codeOf(await node.get(`/v1/topics/a/${route}?since=${since}`)), 'NOT_YET', route);
  }
});
