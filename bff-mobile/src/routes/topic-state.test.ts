import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import type { z } from 'zod';
import { type MobileUnderTest, startMobile } from '../mobile.fixture.ts';
import { statePageSchema } from './topic-messages.ts';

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
