import assert from 'node:assert/strict';
import { test } from 'node:test';
import { brotliDecompressSync, gunzipSync, inflateSync } from 'node:zlib';
import { CachedText } from './cached-text.ts';

const textOf = (value, ...shownTokens) => new CachedText(JSON.stringify(value), shownTokens);

test('every encoding yields the text with the token of its request', async () => {
  const decoders = { br: brotliDecompressSync, gzip: gunzipSync, deflate: inflateSync };
  for (const length of [0, 1, 2_000, 30_000]) {
    const body = Array.from({ length }, (_, i) => `${i % 977}é€😀`).join('');
    const text = textOf({ body, token: 'OLD', rest: 'ü' }, 'OLD');
    // The last three are around the limit of an uncompressed block.
    const tokens = [undefined, 'NEW', ...[65_520, 65_521, 65_522].map((characters) => 'N'.repeat(characters))];
    for (const [encoding, decode] of Object.entries(decoders)) {
      for (const token of tokens) {
        const { text: plain, copies } = text.serialized(token);
        const sent = decode(await copies.compress(plain, encoding));
        assert.deepEqual(JSON.parse(sent), { body, token: token ?? 'OLD', rest: 'ü' });
      }
    }
  }
});

test('a token that is far from the end gets no compressed copies of the original', () => {
  const text = textOf({ token: 'OLD', body: 'x'.repeat(300) }, 'OLD');
  assert.equal(text.serialized('NEW').copies, undefined);
  assert.notEqual(text.serialized().copies, undefined);
});

test('a later token replaces each shown one', () => {
  const text = textOf({ a: 'OLD', body: 'an OLD "OLD" text', b: 'OLD' }, 'OLD', 'OLD');
  assert.deepEqual(text.serialized('NEW'), { text: JSON.stringify({ a: 'NEW', body: 'an OLD "OLD" text', b: 'NEW' }) });
  assert.equal(JSON.parse(text.serialized().text).a, 'OLD');
});

test('a text that shows no token is the same for all requests', () => {
  const text = textOf({ body: 'OLD' });
  assert.equal(text.takesToken, true);
  assert.deepEqual(text.serialized('NEW'), text.serialized());
});

test('takes no token if a message looks like one, or the pages have different ones', () => {
  for (const body of ['OLD', 'ends with "OLD']) assert.equal(textOf({ body, token: 'OLD' }, 'OLD').takesToken, false);
  assert.equal(textOf({ a: 'OLD', body: 'OLD', b: 'OTHER' }, 'OLD', 'OTHER').takesToken, false);
});

test('a token may be followed by 256 characters that are sent uncompressed', () => {
  const hasCopies = (length) =>
    new CachedText(`"OLD"${' '.repeat(length)}`, ['OLD']).serialized('NEW').copies !== undefined;
  assert.deepEqual([256, 257].map(hasCopies), [true, false]);
});

test('the compressed copies of a text without a token leave its last brace open for extensions', async () => {
  const { text, copies } = textOf({ data: 'x'.repeat(2_000) }).serialized();
  for (const sent of [text, `${text.slice(0, -1)},"extensions":{}}`]) {
    assert.equal(gunzipSync(await copies.compress(sent, 'gzip')).toString(), sent);
  }
});

test('a text that shows no token takes a token, whatever its messages contain', () => {
  assert.equal(textOf({ body: 'undefined' }).takesToken, true);
});
