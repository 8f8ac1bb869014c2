import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findBound } from './bound.ts';

const refusingAbove = (bound, refusal) => async (size) => (size > bound ? refusal : undefined);

test('a bound that the refusal names is found exactly, whichever bound is likely', async () => {
  for (const likely of [undefined, 0, 25, 30_000, 1_000_000]) {
    assert.equal(await findBound(2 ** 31, refusingAbove(30_000, 'expected 1 to 30000'), likely), 30_000);
  }
});

test('a refusal that names no bound or another one still leads close to the bound', async () => {
  for (const refusal of ['too long', 'expected at most 8192 characters', 'expected at most 32 headers']) {
    const bound = await findBound(1_000_000, refusingAbove(278, refusal));
    assert.ok(bound <= 278 && bound > 260, `${refusal}: ${bound}`);
  }
});

test('the bound is 0 if every size is refused, and the ceiling if none is', async () => {
  assert.equal(await findBound(1_000, refusingAbove(0, 'expected a media type')), 0);
  assert.equal(await findBound(1_000, refusingAbove(Infinity, ''), 10), 1_000);
});
