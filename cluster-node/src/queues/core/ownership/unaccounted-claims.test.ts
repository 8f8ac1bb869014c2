import assert from 'node:assert/strict';
import { test } from 'node:test';
import { UnaccountedClaims } from './unaccounted-claims.ts';

const claimOf = (slot, epoch) => ({ slot, epoch, origin: 'a', boot: 1 });

test('lists only the earlier claims of the same slot', () => {
  const claims = new UnaccountedClaims();
  for (const claim of [claimOf(1, 1), claimOf(1, 2), claimOf(1, 3), claimOf(2, 1)]) claims.claimed(claim);
  assert.deepEqual(claims.before(claimOf(1, 2)), [claimOf(1, 1)]);
});

test('a claim is accounted for, whichever of the two records arrives first', () => {
  for (const order of [
    ['claimed', 'accounted'],
    ['accounted', 'claimed'],
  ]) {
    const claims = new UnaccountedClaims();
    for (const record of order) claims[record](claimOf(1, 1));
    assert.deepEqual(claims.before(claimOf(1, 2)), [], order.join());
  }
});
