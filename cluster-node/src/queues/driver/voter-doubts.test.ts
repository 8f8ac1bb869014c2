import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VoterDoubts } from './voter-doubts.ts';

const names = ['a', 'b', 'c'];

/**
 * Lets three voters ask each other for `ms`. `cuts` has requests that fail, such as `ab` from a to b. Returns whom each
 * lets take part.
 */
function votersAfter(ms, { cuts = [], full = [] }, voters = names.map((name) => new VoterDoubts(name, names))) {
  const doubtsOf = (i, nowMs) => voters[i].ownDoubts(!full.includes(names[i]), nowMs);
  for (let nowMs = 0; nowMs <= ms; nowMs += 500) {
    for (const [from, asker] of names.entries()) {
      for (const [to, asked] of names.entries()) {
        if (cuts.includes(asker + asked)) voters[from].failed(asked, nowMs);
        else if (from !== to) voters[from].responded(asked, doubtsOf(to, nowMs));
      }
    }
  }
  return { voters, fit: voters.map((voter, i) => voter.undoubted(names, doubtsOf(i, ms)).join('')) };
}

const cases = [
  ['it cannot write', { full: ['b'] }, ['ac', 'ac', 'ac']],
  ['no request reaches it', { cuts: ['ab', 'cb'] }, ['ac', 'ac', 'ac']],
  ['its own requests fail', { cuts: ['ba', 'bc'] }, ['ac', '', 'ac']],
  ['requests fail in both directions', { cuts: ['ab', 'cb', 'ba', 'bc'] }, ['ac', '', 'ac']],
];
for (const [when, faults, expected] of cases) {
  test(`a voter takes no part while ${when}`, () => {
    const { voters, fit } = votersAfter(3_000, faults);
    assert.deepEqual(fit, expected);
    assert.deepEqual(votersAfter(500, {}, voters).fit, ['abc', 'abc', 'abc']);
  });
}

test('all voters take part if only two cannot reach each other, or requests fail briefly', () => {
  assert.deepEqual(votersAfter(3_000, { cuts: ['ab', 'ba'] }).fit, ['abc', 'abc', 'abc']);
  assert.deepEqual(votersAfter(1_500, { cuts: ['ab', 'cb'] }).fit, ['abc', 'abc', 'abc']);
});
