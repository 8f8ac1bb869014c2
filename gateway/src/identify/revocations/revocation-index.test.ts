import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RevocationIndex } from './revocation-index.ts';

const hourMs = 3_600_000;

test('of two revocations of a principal, the later time and the later expiry count, in any order', () => {
  const both = [
    { kind: 'principal', id: 'ada', issuedUntilMs: 2_000, expiresMs: hourMs },
    { kind: 'principal', id: 'ada', issuedUntilMs: 1_000, expiresMs: 3 * hourMs },
  ];
  for (const order of [both, both.toReversed()]) {
    const index = new RevocationIndex();
    for (const revocation of order) index.add(revocation);
    index.dropObsolete(2 * hourMs);
    const covered = [undefined, 2_000, 2_001].map((issuedAtMs) => index.covers({ subject: 'ada', issuedAtMs }));
    assert.deepEqual(covered, [true, true, false]);
    assert.equal(index.add(both[0]), false);
    index.dropObsolete(4 * hourMs);
    assert.equal(index.size, 0);
  }
});

test('principals and tokens with the same name are not confused', () => {
  const index = new RevocationIndex();
  index.add({ kind: 'token', id: 'ada', expiresMs: hourMs });
  index.add({ kind: 'principal', id: 'bob', issuedUntilMs: 0, expiresMs: hourMs });
  assert.equal(index.covers({ subject: 'ada', tokenId: 'bob' }), false);
  assert.equal(index.covers({ subject: 'eve', tokenId: 'ada' }), true);
});
