/**
 * Sends every documented operation as a caller that may not read the topic of a message. A new operation is tried too;
 * if it has other parameters, the test asks for them.
 */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { setSchemaRequestSchema } from '@grapevine/shared/contracts/messages/message-schema.ts';
import { encodeToken } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { endpoints as allEndpoints } from './endpoints.ts';
import { type MobileUnderTest, post, startMobile } from './mobile.fixture.ts';

/** A form with the name in the query has the handler of the other one. The matrix test tries both. */
const endpoints = allEndpoints.filter(({ id }) => !id.endsWith('ByQuery'));
const secret = { topic: 'team-a/plans', body: 'launch at dawn', key: 'apollo', headers: { code: 'umbrella' } };
/** A group requires permission to read its topics, whether they exist or not. */
const missing = { topic: 'team-b/none', pattern: 'team-b/none', id: '0'.repeat(64), group: 'team-a/none' };
/** So do signals and presence. */
const missingRoom = { topic: 'team-a/none' };
const outsider = {
  subject: 'eve',
  scopes: ['messages:read:team-b/*', 'messages:write:team-b/*', 'queues:work', 'cluster:read'],
};

let mobile: MobileUnderTest;
let id: string;
/** The node that accepted the message. */
let node: string;
before(async () => {
  mobile = await startMobile(2);
  const { topic } = secret;
  // As the only entry of its log, the message shows in that log's head.
  const [voter, other] = mobile.cluster.nodes;
  [{ id }] = (await other.publish('ada', { messages: [secret] })).results;
  node = other.name;
  const schema = setSchemaRequestSchema.parse({ pattern: topic, schema: { title: secret.headers.code } });
  await voter.service.schemas.set('ada', schema);
  const segment = encodeURIComponent(topic);
  const group = { ...post({ topics: [topic] }), method: 'PATCH' };
  assert.equal((await mobile.call('/queues/planners', group)).status, 200);
  const member = { ...post({ state: secret.body }), method: 'PUT' };
  assert.equal((await mobile.call(`/topics/${segment}/presence/phone`, member)).status, 200);
});
after(() => mobile.stop());

/** Queries of reads that could lead to the message, beside the one without a query. */
const queries = {
  '/topics': ['?after=team'],
  '/topics/{topic}/messages': ['?before=end', '?limit=1'],
  '/topics/{topic}/state': ['?before=end', '?limit=1'],
  '/sync': [
    `?topics=${encodeURIComponent(secret.topic)}`,
    '?limit=1',
    '?wait=1&topics=team-b/none',
    '?topics=*',
    '?topics=team-*&newestPerKey=true',
    '?topics=team-b/*,team-a/*',
    `?filter=${encodeURIComponent(JSON.stringify({ key: secret.key, headers: secret.headers }))}`,
  ],
};

test('no read returns anything of a topic that the caller may not read', async () => {
  const found = [];
  for (const { path, tag } of endpoints.filter(({ method }) => method === 'get')) {
    for (const query of ['', ...(queries[path] ?? [])]) {
      const url = urlOf(path, { topic: secret.topic, pattern: secret.topic, group: 'planners', id }) + query;
      const known = await (await mobile.call(url)).text();
      if (tracesIn(known).length > 0) found.push(path);
      const response = await mobile.call(url, { headers: mobile.identity(outsider) });
      const text = await response.text();
      assert.deepEqual(tracesIn(text), [], `${url}: ${text}`);
      const unused = tag === 'presence' ? missingRoom : missing;
      const other = await mobile.call(urlOf(path, unused) + query, { headers: mobile.identity(outsider) });
      assert.equal(response.status, other.status, `${url} looks like a topic or message that does not exist`);
    }
  }
  const pages = ['/topics/{topic}/messages', '/topics/{topic}/state'];
  const expected = [
    '/topics',
    ...pages,
    '/messages/{id}',
    '/messages/{id}/proof',
    '/sync',
    '/topics/{topic}/presence',
    '/schemas',
    '/schemas/{pattern}',
    '/queues',
    '/queues/{group}',
    '/queues/{group}/jobs/{id}',
    '/audit/nodes/{node}/heads',
  ];
  assert.deepEqual(new Set(found), new Set(expected), 'other callers find the message through these operations');
});

test('a message can be published only to topics that the caller may write', async () => {
  const writes = endpoints.filter(({ method }) => method === 'post').map(({ path }) => path);
  const queueWrites = ['replay', 'jobs/{id}/cancel', 'redrive', 'dead-letters/{id}/redrive'].map(
    (path) => `/queues/{group}/${path}`,
  );
  const known = [
    '/overview',
    '/unread',
    '/topics/{topic}/messages',
    '/topics/{topic}/state',
    '/outbox',
    '/topics/{topic}/signals',
    '/schemas/{pattern}/check',
    ...queueWrites,
    '/revocations',
  ];
  assert.deepEqual(writes, known, 'add new ones here');
  const headers = mobile.identity(outsider);
  assert.deepEqual((await (await mobile.call('/overview', post({}, headers))).json()).items, []);
  const unread = await mobile.call('/unread', post({ items: [{ topic: secret.topic }] }, headers));
  assert.equal((await unread.json()).items[0].count, 0);
  const check = (pattern) => mobile.call(urlOf('/schemas/{pattern}/check', { pattern }), post({ body: '1' }, headers));
  assert.deepEqual([(await check(secret.topic)).status, (await check('team-b/none')).status], [404, 404]);
  const publish = (topic) => mobile.call(urlOf('/topics/{topic}/messages', { topic }), post({ body: 'x' }, headers));
  assert.equal((await publish('team-b/lobby')).status, 201);
  const refused = await publish(secret.topic);
  assert.deepEqual([refused.status, (await refused.json()).code], [403, 'FORBIDDEN']);
  const conditional = post({ key: 'k', body: 'x', idempotencyKey: 'once' }, headers);
  assert.equal((await mobile.call(urlOf('/topics/{topic}/state', secret), conditional)).status, 403);
  const items = [secret.topic, 'team-b/lobby'].map((topic) => ({ topic, body: 'y', idempotencyKey: topic }));
  const { results } = await (await mobile.call('/outbox', post({ items }, headers))).json();
  assert.deepEqual([results[0].error.code, typeof results[1].id], ['FORBIDDEN', 'string']);
  const { items: topics } = await (await mobile.call('/topics')).json();
  assert.deepEqual(
    topics.map(({ name, count }) => [name, count]),
    [
      [secret.topic, 1],
      ['team-b/lobby', 2],
    ],
  );
});

test('every operation for signals and presence requires its scope for the topic', async () => {
  const operations = endpoints.filter(({ tag }) => tag === 'presence');
  assert.equal(operations.length, 5);
  for (const { method, path, body } of operations) {
    const url =
      urlOf(path, { topic: secret.topic, session: 'tablet' }) +
      (path.endsWith('signals') && method === 'get' ? '?wait=0' : '');
    const send = (scopes) => {
      const headers = mobile.identity({ subject: 'eve', scopes });
      return mobile.call(url, { ...(body ? post(body.example, headers) : { headers }), method: method.toUpperCase() });
    };
    const [own, other] = method === 'get' ? ['read', 'write'] : ['write', 'read'];
    assert.equal((await send([`messages:${own}:team-b/*`, `messages:${other}`])).status, 403, `${method} ${path}`);
    assert.ok((await send([`messages:${own}:team-a/*`])).ok, `${method} ${path}`);
  }
});

test('a group can be changed only by callers who may read its topics', async () => {
  const headers = mobile.identity(outsider);
  const attempts = [
    ['/queues/planners', { ...post({ paused: true }, headers), method: 'PATCH' }],
    ['/queues/spies', { ...post({ topics: [secret.topic] }, headers), method: 'PATCH' }],
    ['/queues/planners/replay', post({ from: '2020-01-01T00:00:00Z' }, headers)],
    ['/queues/planners/redrive', { method: 'POST', headers }],
  ];
  for (const [path, init] of attempts) {
    const response = await mobile.call(path, init);
    assert.deepEqual([response.status, (await response.json()).code], [403, 'FORBIDDEN'], path);
  }
});

test('a message can be erased only by callers who may erase messages of its topic', async () => {
  const { id: open } = await mobile.publish('team-b/notes', 'remove me');
  const remove = async (message, scopes) => {
    const headers = mobile.identity({ subject: 'eve', scopes });
    const response = await mobile.call(`/messages/${message}`, { method: 'DELETE', headers });
    return [response.status, response.status === 204 ? undefined : (await response.json()).code];
  };
  assert.deepEqual(await remove(open, ['messages:write', 'messages:read']), [403, 'FORBIDDEN']);
  assert.deepEqual(await remove(id, ['messages:erase:team-b/*']), [404, 'NOT_FOUND']);
  assert.deepEqual(await remove(open, ['messages:erase:team-b/*']), [204, undefined]);
  assert.deepEqual(await remove(open, ['messages:erase:team-b/*']), [204, undefined], 'repeated');
  const read = async (scope) =>
    (await mobile.call(`/messages/${open}`, { headers: mobile.identity({ subject: 'eve', scopes: [scope] }) })).status;
  assert.equal(await read('messages:read'), 410);
  assert.equal(await read('messages:read:team-b/*'), 410);
  assert.equal(await read('messages:read:team-a/*'), 404);
  assert.equal((await mobile.call(`/messages/${id}`)).status, 200);
});

test('a hundred patterns fit into the headers, together with a long consistency token', async () => {
  const scopes = Array.from({ length: 100 }, (_, i) => `messages:read:${String(i).padStart(64, 'team/')}*`);
  const token = encodeToken(new Map(Array.from({ length: 250 }, (_, i) => [String(i).padStart(32, 'a'), 0])));
  const headers = { ...mobile.identity({ subject: 'eve', scopes }), 'grapevine-consistency': token };
  const response = await mobile.call('/topics', { headers });
  assert.deepEqual([response.status, (await response.json()).items], [200, []]);
});

function urlOf(path, values) {
  return path.replaceAll(/\{(\w+)\}/g, (_, name) => {
    const all = { node, origin: '0'.repeat(32), ...values };
    assert.ok(name in all, `add a value for the parameter ${name} of ${path}`);
    return encodeURIComponent(all[name]);
  });
}

/** Parts of the secret message in a response. A topic's digest with one message is the message's id. */
function tracesIn(text) {
  // The path of a request is in its problem document.
  const content = text.replaceAll(/"(instance|detail)":"[^"]*"/g, '');
  const parts = [id, secret.topic, secret.body, secret.key, secret.headers.code];
  // As a whole word, because "ada" can also be part of a hexadecimal id.
  return [...parts.filter((part) => content.includes(part)), ...(content.match(/\bada\b/) ?? [])];
}
