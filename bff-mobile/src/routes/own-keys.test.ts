/** An end user reads a key by the name with which it has written it. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { describedProblemSchema } from '../contract/errors.ts';
import { type MobileUnderTest, post, startMobile } from '../mobile.fixture.ts';

let mobile: MobileUnderTest;
before(async () => {
  mobile = await startMobile(1);
});
after(() => mobile.stop());

const as = (subject, ...more) => mobile.identity({ subject, scopes: ['messages:read', 'messages:post', ...more] });
const write = (topic, headers, body, newest = null) =>
  mobile.call(`/topics/${topic}/state`, post({ key: 'volume', body, newest, idempotencyKey: topic + body }, headers));
const read = (path, headers) => mobile.call(`/topics/${path}?key=volume`, { headers });
const bodies = async (...request) => (await (await read(...request)).json()).items.map(({ body }) => body);

test('read, change and write succeeds, and each user gets only the own key', async () => {
  await write('own', as('ada'), 'of ada');
  await write('own', as('bob'), '1');
  const { items } = await (await read('own/state', as('bob'))).json();
  assert.equal((await write('own', as('bob'), '2', items[0]?.id)).status, 201);
  assert.deepEqual(await bodies('own/messages', as('bob')), ['1', '2']);
  assert.deepEqual(await bodies('own/state', as('ada')), ['of ada']);
  for (const scope of ['messages:share', 'messages:write'])
    assert.deepEqual(await bodies('own/state', as('bob', scope)), []);
  const query = '{ state(topic: "own", key: "volume") { items { body } } }';
  const { data } = await (await mobile.call('/../graphql', post({ query }, as('bob')))).json();
  assert.deepEqual(data.state.items, [{ body: '2' }]);
});

test("no cache takes one caller's page for another's", async () => {
  await write('cached', as('bob'), '1');
  const pages = [await read('cached/state', mobile.identity()), await read('cached/state', as('ada'))];
  for (const { headers } of pages) {
    assert.deepEqual(await bodies('cached/state', { ...as('bob'), 'if-none-match': headers.get('etag') }), ['1']);
  }
  assert.deepEqual(
    pages.map(({ headers }) => [...headers.values()].some((value) => value.startsWith('public'))),
    [true, false],
  );
});

test('the key of a service comes first, and a conflict names the own one in declared members', async () => {
  await mobile.publish('both', 'of a service', { key: 'volume' });
  await write('both', as('bob'), '1');
  assert.deepEqual(await bodies('both/state', as('bob')), ['of a service']);
  const problem = describedProblemSchema.strict().parse(await (await write('both', as('bob'), '2')).json());
  assert.deepEqual([problem.code, problem.key], ['KEY_CHANGED', '~bob~volume']);
});
