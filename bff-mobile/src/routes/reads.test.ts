import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { encodeToken } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { verifyMessageProof } from '@grapevine/shared/verifier/verify-message.ts';
import type { z } from 'zod';
import { messageSchema } from '../contract/message.ts';
import { type MobileUnderTest, type Published, startMobile } from '../mobile.fixture.ts';
import { statePageSchema } from './topic-messages.ts';
import { topicPageSchema } from './topics.ts';

describe('the list of topics', () => {
  let mobile: MobileUnderTest;
  before(async () => {
    mobile = await startMobile();
    for (const topic of ['b', 'a/1', 'b', 'c:2']) await mobile.publish(topic, 'x');
  });
  after(() => mobile.stop());

  test('lists topics by name, page after page', async () => {
    const first = await mobile.call('/topics?limit=2');
    const page = topicPageSchema.strict().parse(await first.json());
    assert.deepEqual(
      page.items.map(({ name, count }) => [name, count]),
      [
        ['a/1', 1],
        ['b', 2],
      ],
    );
    assert.equal(page.next, 'b');
    assert.equal(first.headers.get('grapevine-consistency'), mobile.cluster.nodes[0]?.service.root().token);
    assert.equal(first.headers.get('link'), '</mobile/v1/topics?limit=2&after=b>; rel="next"');
    const second = await mobile.call('/topics?limit=2&after=b');
    const rest = topicPageSchema.strict().parse(await second.json());
    assert.deepEqual([rest.items.map(({ name }) => name), rest.next], [['c:2'], null]);
    assert.equal(second.headers.get('link'), null);
  });

  test('returns 304 until a topic changes', async () => {
    const etag = (await mobile.call('/topics')).headers.get('etag') ?? '';
    const conditional = { headers: { 'if-none-match': etag } };
    assert.equal((await mobile.call('/topics', conditional)).status, 304);
    await mobile.publish('b', 'y');
    assert.equal((await mobile.call('/topics', conditional)).status, 200);
  });

  test('rejects a cursor that is not a topic name', async () => {
    const response = await mobile.call('/topics?after=%20');
    assert.equal(response.status, 400);
    assert.equal(((await response.json()) as { code: string }).code, 'INVALID_ARGUMENT');
  });
});

describe('the state of a topic', () => {
  let mobile: MobileUnderTest;
  before(async () => {
    mobile = await startMobile();
  });
  after(() => mobile.stop());

  async function state(query = '', headers: Record<string, string> = {}): Promise<z.infer<typeof statePageSchema>> {
    const response = await mobile.call(`/topics/orders%2Feu/state${query}`, { headers });
    assert.equal(response.status, 200);
    const page = statePageSchema.strict().parse(await response.json());
    assert.equal(response.headers.get('grapevine-consistency'), page.token);
    return page;
  }

  test('returns the newest message of each key in pages, with a token that covers them', async () => {
    for (const [key, body] of ['a1', 'b1', 'c1', 'a2', 'b'].map((text) => [text[0], text.slice(1)])) {
      await mobile.publish('orders/eu', body ?? '', { key });
    }
    const { token } = await mobile.publish('orders/eu', 'no key');
    const first = await state('?limit=1', { 'grapevine-consistency': token });
    const second = await state(`?limit=1&after=${first.next}`, { 'grapevine-consistency': first.token });
    const found = [first, second].flatMap(({ items }) => items.map(({ key, body }) => `${key}${body}`));
    assert.deepEqual([found, second.next], [['c1', 'a2'], null]);
    const newest = await state('?limit=1&before=end', { 'grapevine-consistency': token });
    assert.deepEqual(newest.items, second.items);
  });
});

describe('one message', () => {
  let mobile: MobileUnderTest;
  let published: Published;
  before(async () => {
    mobile = await startMobile();
    await mobile.publish('t', 'first');
    published = await mobile.publish('t', 'second');
    await mobile.publish('t', 'third');
  });
  after(() => mobile.stop());

  test('returns a message by its id, which is its ETag', async () => {
    const response = await mobile.call(`/messages/${published.id}`);
    const message = messageSchema.strict().parse(await response.json());
    assert.deepEqual([message.id, message.body, message.seq], [published.id, 'second', published.seq]);
    const etag = response.headers.get('etag') ?? '';
    assert.equal(etag, `W/"${published.id}"`);
    const token = encodeToken(new Map([[published.origin, published.seq + 1]]));
    assert.equal(response.headers.get('grapevine-consistency'), token);
    const again = await mobile.call(`/messages/${published.id}`, { headers: { 'if-none-match': etag } });
    assert.equal(again.status, 304);
  });

  test('returns a valid proof', async () => {
    const response = await mobile.call(`/messages/${published.id}/proof`);
    const token = encodeToken(new Map([[published.origin, published.seq + 1]]));
    assert.equal(response.headers.get('grapevine-consistency'), token);
    const verified = verifyMessageProof(await response.json());
    assert.ok(verified.valid, 'expected a valid proof');
    assert.equal(new TextDecoder().decode(verified.entry?.body), 'second');
  });

  test('reports that a message has been erased, and still returns its proof', async () => {
    const { id, seq } = await mobile.publish('t', 'gone soon');
    await mobile.call(`/messages/${id}`, { method: 'DELETE' });
    const response = await mobile.call(`/messages/${id}`);
    assert.equal(response.status, 410);
    assert.equal(((await response.json()) as { code: string }).code, 'ERASED');
    const verified = verifyMessageProof(await (await mobile.call(`/messages/${id}/proof`)).json());
    assert.ok(verified.valid);
    assert.deepEqual([verified.seq, verified.entry], [seq, undefined]);
  });

  test('finds a message that only one node has so far', async () => {
    const [, lonely] = mobile.cluster.nodes;
    assert.ok(lonely !== undefined);
    lonely.connected = false;
    const [{ id }] = (await lonely.publish('ada', { messages: [{ topic: 't', body: 'x' }] })).results;
    for (const path of [`/messages/${id}`, `/messages/${id}/proof`]) {
      assert.equal((await mobile.call(path)).status, 200, path);
    }
    lonely.connected = true;
    await lonely.real.replicated();
  });

  test('returns 404 for unknown and malformed ids', async () => {
    for (const id of ['0'.repeat(64), 'x', published.id.toUpperCase(), '..%2F..', 'a%2Cb']) {
      for (const path of [`/messages/${id}`, `/messages/${id}/proof`]) {
        const response = await mobile.call(path);
        assert.equal(response.status, 404, path);
        assert.equal(((await response.json()) as { code: string }).code, 'NOT_FOUND');
      }
    }
  });
});
