import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { ClusterClient } from '@grapevine/bff-core/cluster-client/cluster-client.ts';
import { limits } from '@grapevine/shared/contracts/limits.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { holdQuotaPeriods } from '@grapevine/test/fixtures/library-timers.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import type { z } from 'zod';
import { type MobileUnderTest, post, startMobile, withScopes } from '../mobile.fixture.ts';
import { outboxSchema } from './outbox.ts';
import { syncSchema } from './sync.ts';
import { messagePageSchema } from './topic-messages.ts';

describe('sync', () => {
  let mobile: MobileUnderTest;
  before(async () => {
    mobile = await startMobile();
    for (let i = 0; i < 5; i++) await mobile.publish(i % 2 === 0 ? 'even' : 'odd/1', String(i));
  });
  after(() => mobile.stop());

  async function sync(query: Record<string, string>, at = mobile) {
    const response = await at.call(`/sync?${new URLSearchParams(query)}`);
    const delta = syncSchema.strict().parse(await response.json());
    assert.equal(response.headers.get('grapevine-consistency'), delta.token);
    return delta;
  }

  test('returns every message once, in several pages, from any node', async () => {
    const seen: string[] = [];
    let delta = await sync({ limit: '2' });
    for (;;) {
      seen.push(...delta.items.map(({ body }) => body));
      if (!delta.more) break;
      delta = await sync({ limit: '2', since: delta.token });
    }
    assert.deepEqual(seen.sort(), ['0', '1', '2', '3', '4']);
    assert.deepEqual((await sync({ since: delta.token })).items, []);
    const { id } = await mobile.publish('even', 'new');
    const fresh = await sync({ since: delta.token });
    assert.deepEqual(
      fresh.items.map((item) => item.id),
      [id],
    );
  });

  test('returns only the requested topics', async () => {
    const { items } = await sync({ topics: 'odd/1,none' });
    assert.deepEqual(items.map(({ body }) => body).sort(), ['1', '3']);
  });

  test('returns each message of overlapping patterns and names once', async () => {
    const { items } = await sync({ topics: 'odd/*,odd/1,o*,even/*' });
    assert.deepEqual(items.map(({ body }) => body).sort(), ['1', '3']);
  });

  test('a filter skips messages without using up the limit, and the token covers them', async () => {
    const { token: since } = await sync({ limit: '100' });
    for (const region of ['us', 'us', 'eu', 'us']) await mobile.publish('orders/1', region, { headers: { region } });
    const filter = JSON.stringify({ headers: { region: 'eu' } });
    const first = await sync({ since, topics: 'orders/*', filter, limit: '2' });
    assert.deepEqual([first.items.map(({ body }) => body), first.more], [['eu'], false]);
    assert.deepEqual((await sync({ since: first.token })).items, []);
  });

  test('with wait, only a message that passes pattern and filter ends the wait', async () => {
    const { token: since } = await sync({ limit: '100' });
    const waiting = sync({ since, wait: '25', topics: 'rooms/*', filter: '{"key":"k"}' });
    await mobile.publish('rooms/1', 'no key');
    await mobile.publish('halls/1', 'other topic', { key: 'k' });
    await mobile.publish('rooms/2', 'wanted', { key: 'k' });
    assert.deepEqual(
      (await waiting).items.map(({ body }) => body),
      ['wanted'],
    );
  });

  test('rejects invalid parameters', async () => {
    const filters = ['{', 'null', '{"body":"x"}', '{"key":1}'].map((filter) => ({ filter }));
    const queries = [{ topics: 'a b' }, { topics: '' }, { topics: 'x,'.repeat(1_500) }, { since: '' }, { limit: '-1' }];
    for (const query of [...queries, ...filters, { topics: 'a*b' }, { since: 'A'.repeat(8_193) }]) {
      const response = await mobile.call(`/sync?${new URLSearchParams(query)}`);
      assert.equal(response.status, 400, JSON.stringify(query).slice(0, 50));
    }
    assert.match(await (await mobile.call('/sync?topics=a&topics=b')).text(), /topics: .* separated by commas/);
    const response = await mobile.call('/sync?since=garbage');
    assert.equal(((await response.json()) as { code: string }).code, 'INVALID_CURSOR');
  });

  test('with wait, an empty response is delayed until its topics have new messages', async () => {
    const { token } = await sync({ limit: '100' });
    const waiting = sync({ since: token, wait: '25', topics: 'even' });
    const { token: passed } = await mobile.publish('odd/1', 'of no interest');
    const { id } = await mobile.publish('even', 'news');
    const delta = await waiting;
    assert.deepEqual(
      delta.items.map((item) => item.id),
      [id],
    );
    assert.ok(passed !== token);
  });

  test('with wait, existing messages are returned immediately, and an empty response after the timeout', async () => {
    assert.ok((await sync({ wait: '25', limit: '1' })).items.length === 1);
    const { token } = await sync({ limit: '100' });
    const nothing = await sync({ since: token, wait: '1' });
    assert.deepEqual([nothing.items, nothing.more], [[], false]);
  });

  test('polls that wait get a message from the feed, without requests to nodes', async (t) => {
    // A poll must read if its token does not cover the start of the feed, and that of a publish covers only one log.
    // The shared cluster can have several, because slow publishes move to another node.
    const fresh = await startMobile();
    t.after(() => fresh.stop());
    const { token: since } = await fresh.publish('many', 'seen');
    const poll = () => sync({ since, wait: '25', topics: 'many', limit: '1' }, fresh);
    const reads = () =>
      fresh.cluster.nodes.flatMap(({ requests }) => requests).filter(({ url }) => url.startsWith('/v1/sync')).length;
    const first = poll();
    await until(() => fresh.feeds.counts().live === 1);
    const before = reads();
    const others = Array.from({ length: 20 }, poll);
    await until(() => fresh.feeds.counts().live === 21);
    const { id } = await fresh.publish('many', 'news');
    for (const { items } of await Promise.all([first, ...others])) assert.equal(items[0]?.id, id);
    assert.equal(reads(), before);
  });

  test('the wait ends when the client disconnects', async () => {
    const { token } = await sync({ limit: '100' });
    const gone = new AbortController();
    const abandoned = mobile.call(`/sync?since=${token}&wait=25`, { signal: gone.signal });
    const rejected = assert.rejects(abandoned);
    gone.abort();
    await rejected;
    assert.equal((await mobile.call(`/sync?wait=26`)).status, 400);
  });

  test('newestPerKey leaves out messages without a key, and those that a newer one replaced', async () => {
    for (const [key, body] of ['k1', 'l1', 'k2', 'l'].map((text) => [text[0], text.slice(1)])) {
      await mobile.publish('states', body ?? '', { key });
    }
    await mobile.publish('states', 'no key');
    const { items } = await sync({ topics: 'states', newestPerKey: 'true' });
    assert.deepEqual(items.map(({ key, body }) => `${key}${body}`).sort(), ['k2', 'l']);
    assert.equal((await sync({ topics: 'states', newestPerKey: 'false' })).items.length, 5);
  });
});

describe('outbox', () => {
  let mobile: MobileUnderTest;
  before(async () => {
    mobile = await startMobile();
  });
  after(() => mobile.stop());

  const item = (idempotencyKey: string, body = idempotencyKey, topic = 'offline') => ({ topic, body, idempotencyKey });

  async function deliver(items: readonly unknown[], query = ''): Promise<z.output<typeof outboxSchema>> {
    const response = await mobile.call(`/outbox${query}`, post({ items }));
    assert.equal(response.status, 200);
    const answer = outboxSchema.parse(await response.json());
    assert.equal(response.headers.get('grapevine-consistency'), answer.token ?? null);
    assert.equal(answer.results.length, items.length);
    return answer;
  }

  /** Returns `id duplicate?` or the error's code for each result. */
  function gist({ results }: z.output<typeof outboxSchema>): (string | undefined)[] {
    return results.map((result) => ('error' in result ? result.error.code : result.duplicate ? 'again' : 'new'));
  }

  async function bodiesIn(topic: string): Promise<string[]> {
    const page = messagePageSchema.parse(await (await mobile.call(`/topics/${topic}/messages`)).json());
    return page.items.map(({ body }) => body);
  }

  test('an item with an object as its key gets its own error', async () => {
    const items = [{ topic: 'a', body: '', idempotencyKey: { length: { toString: 1 } } }];
    const response = await mobile.call('/outbox', post({ items }));
    assert.equal(response.status, 200);
    assert.equal(outboxSchema.parse(await response.json()).results[0].error.code, 'INVALID_ARGUMENT');
  });

  test('an atomic outbox is stored as a whole or not at all', async () => {
    const send = async (items: readonly unknown[]) => {
      const init = post(
        { items },
        { 'grapevine-atomic': 'true', ...mobile.identity({ scopes: ['messages:write:atomic'] }) },
      );
      return gist(outboxSchema.parse(await (await mobile.call('/outbox', init)).json()));
    };
    const [first, last] = [item('first', 'first', 'atomic'), item('last', 'last', 'atomic')];
    assert.deepEqual(await send([first, item('bad', '', 'no topic'), last]), Array(3).fill('INVALID_TOPIC'));
    assert.deepEqual(await send([first, item('bad', '', 'forbidden'), last]), Array(3).fill('FORBIDDEN'));
    assert.deepEqual(await send([first, last]), ['new', 'new']);
  });

  test('accepts all items in order, and stores no duplicates when they are sent again', async () => {
    const items = ['1', '2', '3'].map((key) => item(key));
    const first = await deliver(items);
    assert.deepEqual(gist(first), ['new', 'new', 'new']);
    const again = await deliver([...items, item('4')]);
    assert.deepEqual(gist(again), ['again', 'again', 'again', 'new']);
    const idOf = (result: (typeof first.results)[number] | undefined) =>
      result !== undefined && 'id' in result ? result.id : '';
    assert.deepEqual(again.results.slice(0, 3).map(idOf), first.results.map(idOf));
    assert.deepEqual(
      again.results.map(({ idempotencyKey }) => idempotencyKey),
      ['1', '2', '3', '4'],
    );
    assert.deepEqual(await bodiesIn('offline'), ['1', '2', '3', '4']);
  });

  test('an invalid item does not affect the others, whether the BFF or a node rejects it', async () => {
    const tooLarge = 'x'.repeat(limits.messageBodyBytes + 1);
    const answer = await deliver([
      item('a1', 'a1', 'mixed'),
      { ...item('a2'), topic: 'no spaces' },
      item('a3', tooLarge, 'mixed'),
      { topic: 'mixed', body: 'a4' },
      null,
      item('a5', 'a5', 'mixed'),
    ]);
    assert.deepEqual(gist(answer), [
      'new',
      'INVALID_TOPIC',
      'PAYLOAD_TOO_LARGE',
      'INVALID_ARGUMENT',
      'INVALID_ARGUMENT',
      'new',
    ]);
    assert.deepEqual(
      answer.results.map(({ idempotencyKey }) => idempotencyKey),
      ['a1', 'a2', 'a3', undefined, undefined, 'a5'],
    );
    for (const result of answer.results) if ('error' in result) assert.equal(result.error.retryable, false);
    assert.deepEqual(await bodiesIn('mixed'), ['a1', 'a5']);
  });

  test('refused items get their errors although publishing the others again uses up the quota', async (t) => {
    const headers = mobile.identity({ scopes: ['messages:post:allowed'] });
    const publish = t.mock.method(ClusterClient.prototype, 'publish');
    const send = async (limitedCall: number, retryAfterSeconds: number) => {
      const limited = new GrapevineError('RATE_LIMITED', 'Too many messages.', { retryAfterSeconds });
      publish.mock.mockImplementationOnce(() => Promise.reject(limited), publish.mock.callCount() + limitedCall);
      const items = ['left', 'left', 'allowed'].map((topic, i) => item(`quota-${i}`, 'x', topic));
      const response = await mobile.call('/outbox', post({ items }, headers));
      const body = await response.json();
      return response.ok ? gist(outboxSchema.parse(body)) : response.status;
    };
    assert.deepEqual(await send(1, 0), ['FORBIDDEN', 'FORBIDDEN', 'new']);
    assert.deepEqual(await send(1, 3_600), ['FORBIDDEN', 'FORBIDDEN', 'RATE_LIMITED']);
    assert.equal(await send(0, 0), 429);
  });

  test('an outbox of only invalid items gets results, but no token', async () => {
    const answer = await deliver([{ topic: 'x' }]);
    assert.deepEqual([gist(answer), answer.token], [['INVALID_ARGUMENT'], undefined]);
  });

  test('rejects a malformed request as a whole', async () => {
    for (const body of [
      {},
      { items: [] },
      { items: Array.from({ length: 101 }, () => item('k')) },
      { items: 'x' },
      [],
    ]) {
      const response = await mobile.call('/outbox', post(body));
      assert.equal(response.status, 400, JSON.stringify(body).slice(0, 40));
      assert.equal(((await response.json()) as { code: string }).code, 'INVALID_ARGUMENT');
    }
    const { headers } = withScopes(mobile, 'messages:read');
    assert.equal(
      (await mobile.call('/outbox', post({ items: [item('k')] }, headers as Record<string, string>))).status,
      403,
    );
    const read = await mobile.call('/outbox');
    assert.deepEqual([read.status, read.headers.get('allow')], [405, 'POST, OPTIONS']);
  });

  test('if the cluster accepts no messages, the whole request fails and can be retried without loss or reordering', async () => {
    const items = ['b1', 'b2'].map((key) => item(key, key, 'later'));
    const full = new GrapevineError('OVERLOADED', 'The queue is full.', { retryAfterSeconds: 1 });
    for (const node of mobile.cluster.nodes) node.failure = full;
    const refused = await mobile.call('/outbox', post({ items }));
    assert.deepEqual([refused.status, refused.headers.get('retry-after')], [503, '1']);
    for (const node of mobile.cluster.nodes) node.failure = undefined;
    assert.deepEqual(gist(await deliver(items, '?acks=2&timeoutMs=30000')), ['new', 'new']);
    assert.deepEqual(await bodiesIn('later'), ['b1', 'b2']);
  });
});

test('an outbox learns all refusals from one request to a node, each with its own reason', async (t) => {
  const mobile = await startMobile(1);
  t.after(() => mobile.stop());
  const publish = t.mock.method(ClusterClient.prototype, 'publish');
  const send = async (scopes, kinds) => {
    const items = kinds.map((kind, i) => ({ topic: 'a', body: '', idempotencyKey: `k${i}`, ...kind }));
    const headers = { 'content-type': 'application/json', ...mobile.identity({ scopes }) };
    const response = await mobile.call('/outbox', { method: 'POST', headers, body: JSON.stringify({ items }) });
    return outboxSchema.parse(await response.json()).results.map(({ error }) => error?.detail);
  };
  const cron = { headers: { 'grapevine-cron': '61 * * * *' } };
  assert.deepEqual(await send(['messages:post:a'], [{ topic: 'b' }, {}, { topic: 'c' }, cron]), [
    'This requires the scope messages:write or messages:post for the topic b.',
    undefined,
    'This requires the scope messages:write or messages:post for the topic c.',
    // The expression of an end user is never read.
    'The header grapevine-cron requires the scope messages:write.',
  ]);
  assert.equal(publish.mock.callCount(), 2);
  assert.deepEqual(await send(['messages:write'], [cron]), ['headers: grapevine-cron: Invalid value for minute: 61.']);
});

test('invalid items of a short outbox use up the quota for parsing', async (t) => {
  const mobile = await startMobile(1);
  t.after(() => mobile.stop());
  holdQuotaPeriods(t);
  const request = post({ items: Array(100).fill({}) }, mobile.identity({ scopes: ['messages:post:a'] }));
  const statuses = [];
  for (let i = 0; i < 9; i++) statuses.push((await mobile.call('/outbox', request)).status);
  assert.deepEqual(statuses, [...Array(8).fill(200), 429]);
});
