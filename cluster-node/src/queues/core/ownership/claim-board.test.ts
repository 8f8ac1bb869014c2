import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { compareClaims } from '../records/records.ts';
import { ClaimBoard } from './claim-board.ts';

const claims = [0, 1].flatMap((slot) =>
  [1, 2, 3].flatMap((epoch) => ['a', 'b'].map((origin) => ({ slot, epoch, origin, boot: 1 }))),
);
const highestOf = (some, slot) =>
  some
    .filter((claim) => claim.slot === slot)
    .sort(compareClaims)
    .at(-1);

test('depends only on which claims and releases have arrived, not on their order or repetitions', () => {
  const random = new SeededRandom(1);
  const pick = () => claims[random.below(claims.length)];
  for (let round = 0; round < 100; round++) {
    const board = new ClaimBoard();
    const [claimed, released] = [[], []];
    assert.equal(board.isEmpty, true);
    for (let step = 0; step < 8; step++) {
      claimed.push(pick());
      board.claimed(claimed.at(-1));
      released.push(pick());
      board.released({ to: released.at(-1) });
      assert.equal(board.isEmpty, false);
      for (const claim of claims) {
        const { slot } = claim;
        const highest = highestOf(claimed, slot);
        const rivals = claimed.filter((other) => other.slot === slot && other !== highest);
        const isTied = rivals.some(({ epoch }) => epoch === highest.epoch);
        assert.equal(board.highest(slot), highest);
        assert.equal(board.isHighest(claim), claim === highest);
        assert.equal(board.isTied(slot), isTied);
        assert.equal(board.isObsolete(claim), claim.epoch < (highest?.epoch ?? 0));
        assert.equal(board.releaseTo(claim)?.to, claim === highestOf(released, slot) ? claim : undefined);
      }
    }
  }
});
