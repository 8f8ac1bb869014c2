import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { until } from '@grapevine/test/fixtures/until.ts';
import { type MobileUnderTest, post, startMobile } from '../mobile.fixture.ts';

let mobile: MobileUnderTest;
before(async () => {
  mobile = await startMobile(2);
});
after(() => mobile.stop());

const as = (subject) => mobile.identity({ subject });
const put = (path, body, subject = 'ada') => mobile.call(path, { ...post(body, as(subject)), method: 'PUT' });
const outcomeOf = async (response) => [response.status, response.ok ? undefined : (await response.json()).code];

test('a phone joins, changes its state and leaves, and cannot remove a member of another principal', async () => {
  const shows = (expected) =>
    until(JSON.stringify(expected), async () => {
      const { members, count } = await (await mobile.call('/topics/lobby/presence')).json();
      const found = members.map(({ author, state }) => `${author} ${state}`).sort();
      return count === expected.length && found.join() === expected.join();
    });
  const { id } = await (await put('/topics/lobby/presence/phone', { state: 'here' })).json();
  await put('/topics/lobby/presence/phone', {}, 'bob');
  await shows(['ada here', 'bob null']);
  const renewed = await (await put('/topics/lobby/presence/phone', { state: 'away' })).json();
  assert.deepEqual(renewed, { id, author: 'ada', state: 'away' });
  const left = await mobile.call('/topics/lobby/presence/phone', { method: 'DELETE', headers: as('bob') });
  assert.equal(left.status, 204);
  await shows(['ada away']);
});

test('a long poll returns the next signal with its author, or nothing after its wait', async () => {
  assert.deepEqual(await (await mobile.call('/topics/chat/signals?wait=0')).json(), { items: [] });
  let received: unknown;
  const poll = mobile.call('/topics/chat/signals?wait=20').then(async (response) => {
    received = (await response.json()).items[0];
  });
  await until(async () => {
    await mobile.call('/topics/chat/signals', post({ body: { typing: true } }, as('bob')));
    return received;
  });
  await poll;
  assert.deepEqual(received, { topic: 'chat', author: 'bob', body: { typing: true } });
});

test('invalid and large signals and states get clear errors', async () => {
  const deep = `{"body":${'['.repeat(5_000)}${']'.repeat(5_000)}}`;
  const attempts = [
    [mobile.call('/topics/chat/signals', post({ body: 'ü'.repeat(2_048) })), 413, 'PAYLOAD_TOO_LARGE'],
    [mobile.call('/topics/chat/signals', post({ body: 'ü'.repeat(2_047) })), 204, undefined],
    [mobile.call('/topics/chat/signals', post(deep)), 400, 'INVALID_ARGUMENT'],
    [mobile.call('/topics/chat/signals', post({ body: 1, author: 'bob' })), 400, 'INVALID_ARGUMENT'],
    [mobile.call('/topics/chat*/signals', post({ body: 1 })), 400, 'INVALID_TOPIC'],
    [put('/topics/chat/presence/phone', { state: 'x'.repeat(1_023) }), 413, 'PAYLOAD_TOO_LARGE'],
    [put('/topics/chat/presence/my%20phone', {}), 400, 'INVALID_ARGUMENT'],
  ];
  for (const [response, ...expected] of attempts) assert.deepEqual(await outcomeOf(await response), expected);
});

test('a principal that sends too many signals gets 429, and others do not', async () => {
  const send = (subject) => mobile.call('/topics/chat/signals', post({ body: 1 }, as(subject)));
  const refused = await until(async () => {
    const responses = await Promise.all(Array.from({ length: 80 }, () => send('eve')));
    return responses.find(({ status }) => status !== 204);
  });
  assert.deepEqual([...(await outcomeOf(refused)), refused.headers.get('retry-after')], [429, 'RATE_LIMITED', '1']);
  assert.equal((await send('cy')).status, 204);
  const metrics = await (await fetch(`http://127.0.0.1:${mobile.port}/metrics`)).text();
  assert.match(metrics, /^grapevine_presence_refusals_total\{code="RATE_LIMITED".*\} [1-9]/m);
  assert.match(metrics, /^grapevine_signals_total\{outcome="sent".*\} [1-9]/m);
});

test('signals and presence are forbidden in the topics in which the caller may not publish', async () => {
  const outcomesOf = async (scope, topic) => {
    const headers = mobile.identity({ subject: 'carol', scopes: [scope] });
    const path = `/topics/${encodeURIComponent(topic)}`;
    const responses = await Promise.all([
      mobile.call(`${path}/signals`, post({ body: 1 }, headers)),
      mobile.call(`${path}/presence/phone`, { ...post({}, headers), method: 'PUT' }),
    ]);
    return responses.map(({ status }) => status);
  };
  for (const topic of ['invoices.dead', 'bridge/a']) {
    assert.deepEqual(await outcomesOf('messages:post', topic), [403, 403], topic);
    assert.deepEqual(await outcomesOf('messages:write', topic), [204, 200], topic);
  }
  assert.deepEqual(await outcomesOf('messages:post', 'invoices'), [204, 200]);
});
