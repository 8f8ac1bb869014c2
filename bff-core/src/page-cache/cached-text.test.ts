import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CachedText } from './cached-text.ts';

const textOf = (value, ...shownTokens) => new CachedText(JSON.stringify(value), shownTokens);

test('a later token replaces each shown one, and gets no compressed copies of the original', () => {
  const text = textOf({ a: 'OLD', body: 'an OLD "OLD" text', b: 'OLD' }, 'OLD', 'OLD');
  assert.deepEqual(text.serialized('NEW'), { text: JSON.stringify({ a: 'NEW', body: 'an OLD "OLD" text', b: 'NEW' }) });
  assert.equal(JSON.parse(text.serialized().text).a, 'OLD');
});

test('a text that shows no token is the same for all requests', () => {
  const text = textOf({ body: 'OLD' });
  assert.equal(text.takesToken, true);
  assert.equal(text.serialized('NEW'), text.serialized());
});

test('takes no token if a message looks like one, or the pages have different ones', () => {
  for (const body of ['OLD', 'ends with "OLD']) assert.equal(textOf({ body, token: 'OLD' }, 'OLD').takesToken, false);
  assert.equal(textOf({ a: 'OLD', body: 'OLD', b: 'OTHER' }, 'OLD', 'OTHER').takesToken, false);
});
