import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeToken, encodeToken } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { Coverage, combineTokens, tokenOfEntry } from './consistency.ts';

const a = '0'.repeat(32);
const b = '7'.repeat(32);
const c = 'f'.repeat(32);

test('the combined token covers what both cover', () => {
  const one = encodeToken(
    new Map([
      [a, 300],
      [c, 2 ** 40],
    ]),
  );
  const other = encodeToken(
    new Map([
      [a, 299],
      [b, 5],
    ]),
  );
  const expected = new Map([
    [a, 300],
    [b, 5],
    [c, 2 ** 40],
  ]);
  assert.deepEqual(decodeToken(combineTokens(one, other)), expected);
  assert.equal(combineTokens(one, other), combineTokens(other, one));
  assert.equal(combineTokens(undefined, one), one);
});

test('the token of a place covers its entry', () => {
  assert.deepEqual(decodeToken(tokenOfEntry(c, 2 ** 40 - 1)), new Map([[c, 2 ** 40]]));
});

test('a token of another format replaces the one before', () => {
  const known = encodeToken(new Map([[a, 1]]));
  for (const unknown of ['AgAA', 'not base64!']) assert.equal(combineTokens(known, unknown), unknown);
});

test('the token of a response replaces the one that it covers, unless the client has read or written more since', () => {
  const [sent, shorter, newer] = [{ [a]: 1, [b]: 1 }, { [c]: 1 }, { [a]: 2 }].map((sizes) =>
    encodeToken(new Map(Object.entries(sizes))),
  );
  const coverage = new Coverage();
  coverage.add(sent);
  coverage.add(shorter, sent);
  assert.equal(coverage.token, shorter);
  coverage.add(newer);
  coverage.add(sent, shorter);
  assert.equal(decodeToken(coverage.token).size, 3);
});

test('a client covers what it has written, and the last token of each subscription', () => {
  const coverage = new Coverage();
  const tokenOf = (origin, size) => encodeToken(new Map([[origin, size]]));
  assert.equal(coverage.token, undefined);
  coverage.add(tokenOf(a, 3));
  const subscriptions = Array.from({ length: 250 }, () => ({}));
  for (const [i, subscription] of subscriptions.entries()) {
    coverage.advance(subscription, tokenOf(b, i + 1));
    coverage.advance(subscription, tokenOf(b, i + 2));
  }
  coverage.advance(subscriptions[0], tokenOf(c, 1));
  const expected = new Map([
    [a, 3],
    [b, 251],
    [c, 1],
  ]);
  assert.deepEqual(decodeToken(coverage.token), expected);
});

test('conditions wait for the latest writes, but neither for reads nor for what was abandoned', () => {
  const coverage = new Coverage();
  const tokenOf = (node) => tokenOfEntry(node.toString(16).padStart(32, '0'), 7);
  coverage.add(tokenOf(0));
  for (const node of [1, 2]) coverage.wrote(tokenOf(node));
  coverage.abandon(tokenOf(1));
  assert.equal(coverage.written, tokenOf(2));
  for (let node = 3; node < 400; node++) {
    coverage.wrote(tokenOf(node));
    const { written } = coverage;
    assert.equal(combineTokens(written, tokenOf(Math.max(2, node - 60))), written);
    assert.ok(written.length <= 4_000);
  }
});
