import assert from 'node:assert/strict';
import { test } from 'node:test';
import { whyIneligible } from './eligibility.ts';

const members = { isComparingClock: false, isAsking: false, hasSharedRules: true, otherVoters: [], ahead: [] };
const factsWith = (changes) => ({
  isAtReserve: false,
  timestampsAheadMs: -61_000,
  ...changes,
  members: { ...members, ...changes },
  comparison: { hasUnverifiedEntries: false, blocksOwnership: false, ...changes },
});

const cases = [
  // facts, reason, accepts, owns as the last resort
  [{ outOfService: 'This node is stopping.' }, 'out-of-service', false, false],
  [{ isComparingClock: true }, 'asking', false, false],
  [{ clockWrongByMs: -7_200_000 }, 'wrong-clock', false, false],
  [{ isAsking: true }, 'asking', true, false],
  [{ hasSharedRules: false }, 'other-rules', true, false],
  [{ erasingPause: 'This node erases nothing by rule.' }, 'other-rules', true, true],
  [{ otherVoters: ['b'] }, 'other-voters', true, false],
  [{ ahead: ['b'] }, 'behind', true, false],
  [{ hasUnverifiedEntries: true }, 'unchecked-holes', true, false],
  [{ blocksOwnership: true }, 'old-data', true, false],
  [{ diskTrouble: 'It is full.' }, 'disk-trouble', false, true],
  [{ isAtReserve: true }, 'disk-reserve', true, true],
  [{ timestampsAheadMs: 1 }, 'dates-ahead', true, true],
  [{ isSlow: true }, 'slow', true, true],
];

test('a sound node is eligible, also if nodes do not call each other', () => {
  for (const facts of [factsWith({}), { ...factsWith({}), members: undefined, comparison: undefined }]) {
    assert.deepEqual([whyIneligible('accept', facts), whyIneligible('own', facts)], [undefined, undefined]);
  }
});

test('each fault has its reason and its effect', () => {
  for (const [changes, ...expected] of cases) {
    const { reason, isLastResort } = whyIneligible('own', factsWith(changes));
    assert.deepEqual([reason, whyIneligible('accept', factsWith(changes)) === undefined, isLastResort], expected);
  }
});

test('a mild fault never hides a serious one', () => {
  for (const [one, , acceptsOne, isMildOne] of cases) {
    for (const [other, , acceptsOther, isMildOther] of cases) {
      const facts = factsWith({ ...one, ...other });
      assert.equal(whyIneligible('accept', facts) === undefined, acceptsOne && acceptsOther);
      assert.equal(whyIneligible('own', facts).isLastResort, isMildOne && isMildOther);
    }
  }
});

test('a wrong clock is described with its direction', () => {
  const { found } = whyIneligible('accept', factsWith({ clockWrongByMs: -7_200_000 }));
  assert.equal(found, 'The clock of this node is 2 hours behind the others.');
});
