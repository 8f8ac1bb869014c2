import assert from 'node:assert/strict';
import { test } from 'node:test';
import { limits } from '../limits.ts';
import { covers, decodeToken, encodeToken, GrowingToken, joinTokens } from './consistency-token.ts';

const originOf = (i: number): string => i.toString(16).padStart(32, '0');

test('a joined token covers everything that both tokens cover', () => {
  const written = new Map([
    [originOf(1), 5],
    [originOf(2), 1],
  ]);
  const earlier = new Map([
    [originOf(1), 3],
    [originOf(2), 7],
    [originOf(3), 2],
  ]);
  const joined = decodeToken(joinTokens(encodeToken(written), earlier));
  assert.ok(covers(joined, written) && covers(joined, earlier));
  assert.deepEqual([...joined.values()], [5, 7, 2]);
  assert.equal(joinTokens(encodeToken(written), undefined), encodeToken(written));
});

test('joining a token full of invented origins keeps all origins that the node reported', () => {
  const written = new Map([[originOf(0), 5]]);
  const forged = new Map(Array.from({ length: limits.tokenOrigins }, (_, i) => [originOf(i + 1), 1]));
  const joined = decodeToken(joinTokens(encodeToken(written), forged));
  assert.equal(joined.size, limits.tokenOrigins);
  assert.ok(covers(joined, written));
});

test('the tokens of a reader who gets one entry after another are those of its vectors', () => {
  const vector = new Map([[originOf(5), 2 ** 40]]);
  const token = new GrowingToken(vector);
  for (const [origin, size] of [
    [originOf(7), 1],
    [originOf(3), 255],
    [originOf(3), 256],
    [originOf(5), 2 ** 40 + 1],
    [originOf(7), 2],
  ] as const) {
    vector.set(origin, size);
    assert.equal(Buffer.from(token.advance(origin, size)).toString(), encodeToken(vector));
    assert.equal(String(token), encodeToken(vector));
  }
});
