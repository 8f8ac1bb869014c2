import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from '@grapevine/test/fixtures/fast-check.ts';
import { points, spendOnJson } from './parsing-points.ts';

function pointsOf(text) {
  let spent = 0;
  spendOnJson((more) => (spent += more), text);
  return spent;
}

/** An empty list or object counts as if it had one value. */
const valuesIn = (value) =>
  typeof value !== 'object' || value === null
    ? 1
    : 1 +
      Math.max(
        1,
        Object.values(value).reduce((sum, one) => sum + valuesIn(one), 0),
      );

test('every value of JSON counts, and nothing in its strings', async () => {
  const tricky = fc.string({ unit: fc.constantFrom('"', '\\', ',', '[', '{') });
  await fc.assert(
    fc.property(fc.array(fc.oneof(fc.jsonValue(), tricky)), (value) => {
      const text = JSON.stringify(value).padEnd(1_000);
      assert.equal(pointsOf(text), text.length * points.jsonCharacter + valuesIn(value));
    }),
  );
});

test('short JSON is free, and the largest valid batch is within the limit', () => {
  assert.equal(pointsOf(JSON.stringify(Array(400).fill(1))), 0);
  const headers = Object.fromEntries(Array.from({ length: 32 }, (_, i) => [`h${i}`, 'x']));
  const message = { topic: 'a', body: 'b', key: 'k', contentType: 'a/b', idempotencyKey: 'i', headers };
  assert.ok(pointsOf(JSON.stringify({ variables: { input: Array(256).fill(message) } })) < 11_000);
  assert.throws(() => pointsOf(JSON.stringify(Array(20_000).fill(1))), { code: 'PAYLOAD_TOO_LARGE' });
});
