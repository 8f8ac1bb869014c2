/** Nodes enforce permissions for topics themselves, on every route. */

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { operations } from '@grapevine/shared/contracts/operations.ts';
import { codeOf, vouched } from '@grapevine/test/fixtures/nodes/node-http.ts';
import { TestNode } from '@grapevine/test/fixtures/nodes/test-node.ts';

const secret = { topic: 'team-a/plans', body: 'launch at dawn', key: 'apollo' };
const outsider = vouched(['messages:read:team-b/*', 'messages:write:team-b/*', 'cluster:read'], 'eve');
/** Not the author, whose own messages are never unread. */
const colleague = vouched(['messages:read'], 'bob');

let node: TestNode;
let id: string;
before(async () => {
  node = await TestNode.start();
  const { results } = await node.publish({ messages: [secret] });
  id = results[0].id;
});
after(() => node.stop());

/** Routes that return topics or messages, with requests for the secret topic. */
const reads = () => ({
  '/v1/messages': [`?ids=${id}`],
  '/v1/messages/:id': [''],
  '/v1/messages/:id/proof': [''],
  '/v1/topics': ['', '?after=team', '?limit=1'],
  '/v1/topics/:topic': [''],
  '/v1/topics/:topic/messages': ['', '?direction=backward'],
  '/v1/topics/:topic/count': [''],
  '/v1/topics/:topic/unread': [''],
  '/v1/topics/:topic/state': ['', '?key=apollo'],
  '/v1/sync': [
    '',
    '?newestPerKey=true',
    '?erasures=true',
    `?topics=${encodeURIComponent(secret.topic)}`,
    '?topics=team-*',
    '?topics=team-b/*,team-a/*&newestPerKey=true',
    `?filter=${encodeURIComponent(JSON.stringify({ key: secret.key }))}`,
  ],
});
/** Routes for servers, which require access to all topics. */
const forServers = { '/v1/changes': '', '/v1/segments': '', '/v1/relay': '?source=eve' };

test('every read of messages is in one of these lists, or has a test of its own', () => {
  const paths = Object.values(operations).flatMap(({ scope, path }) => (scope === 'messages:read' ? [path] : []));
  assert.deepEqual(
    [...paths, '/v1/segments'].sort(),
    [...Object.keys({ ...reads(), ...forServers }), '/v1/stream', '/v1/overview'].sort(),
  );
});

test('no read returns a topic or message that the caller may not read', async () => {
  for (const [route, queries] of Object.entries(reads())) {
    const path = route.replace(':topic', encodeURIComponent(secret.topic)).replace(':id', id);
    for (const query of queries) {
      const known = await node.get(path + query, colleague);
      assert.ok(isAbout(known), `${path}${query}: ${known.text}`);
      const answer = await node.get(path + query, outsider);
      assert.ok(!isAbout(answer), `${path}${query}: ${answer.text}`);
    }
  }
  for (const [path, query] of Object.entries(forServers)) {
    assert.equal(codeOf(await node.get(path + query, outsider)), 'FORBIDDEN', path);
  }
});

test('an overview has only the topics that the caller may read', async () => {
  for (const topic of ['*', 'team-*', secret.topic]) {
    const request = { topics: [topic], positions: [] };
    assert.equal((await node.post('/v1/overview', request, colleague)).body.items.length, 1);
    assert.deepEqual((await node.post('/v1/overview', request, outsider)).body.items, []);
  }
});

test('why jobs fail is only for callers that may read the topics of their group', async () => {
  const inspector = vouched(['cluster:inspect', 'messages:read:team-b/*'], 'eve');
  const path = `/v1/queues/${encodeURIComponent(secret.topic)}`;
  for (const response of [
    await node.post(`${path}/failed-attempts`, { id }, inspector),
    await node.get(`${path}/finished-jobs`, inspector),
    await node.post(`${path}.dead/dead-letter-summary`, {}, inspector),
    await node.post(`${path}.dead/dead-letter-search`, { snapshot: '' }, inspector),
  ]) {
    assert.equal(codeOf(response), 'FORBIDDEN', response.text);
  }
});

test('only callers that may write all topics can have signals and members relayed', async () => {
  const update = { source: 'eve', copy: 1, seq: 0, added: [], removed: [], signals: [] };
  assert.equal(codeOf(await node.post('/v1/relay', update, outsider)), 'FORBIDDEN');
  assert.deepEqual((await node.post('/v1/relay', update)).body, { hasCopy: true });
});

test('a stream of all topics has only the messages that the caller may read', async () => {
  const response = await fetch(`${node.url}/v1/stream`, { headers: outsider });
  await node.publish({ messages: [secret, { topic: 'team-b/lobby', body: 'welcome' }] });
  let text = '';
  for await (const part of response.body.pipeThrough(new TextDecoderStream())) {
    text += part;
    if (text.includes('welcome')) break;
  }
  assert.ok(!text.includes(secret.body), text);
});

test('a batch with one topic that the caller may not write is rejected, with the index of the message', async () => {
  const messages = [{ topic: 'team-b/lobby', body: 'x' }, secret];
  const answer = await node.post('/v1/messages', { messages }, outsider);
  assert.deepEqual([answer.status, codeOf(answer), answer.body.message], [403, 'FORBIDDEN', 1]);
});

/**
 * Whether a response has a part of the secret message. Requests and errors repeat its topic or id, but not its body.
 */
function isAbout({ status, text }) {
  const traces = [secret.body, `"id":"${id}"`, `"digest":"${id}"`, '"count":1,"exact"'];
  return status === 200 && traces.some((trace) => text.includes(trace));
}
