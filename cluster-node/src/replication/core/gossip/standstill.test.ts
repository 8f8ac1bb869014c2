import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Standstill } from './standstill.ts';

const [own, a, b] = ['1', 'a', 'b'].map((digit) => digit.repeat(32));

/** Returns the seconds in which a node of three stands still. `factsAt` describes each of twelve seconds. */
function stillSeconds(factsAt) {
  const usual = { ahead: [], catchingUp: [], copied: 0, written: 0, held: 0, hasDiskTrouble: false };
  let facts = usual;
  const standstill = new Standstill(own, {
    size: (origin) => (origin === own ? facts.written : facts.copied),
    heldBy: (peer) => (peer === a ? facts.held : 0),
    hasDiskTrouble: () => facts.hasDiskTrouble,
  });
  return Array.from({ length: 12 }, (_, second) => second).filter((second) => {
    facts = { ...usual, ...factsAt(second) };
    for (const peer of facts.ahead) standstill.note(peer, [{ origin: a, size: 100 }], second * 1_000);
    const peers = [a, b].map((origin) => ({ origin, catchingUp: facts.catchingUp.includes(origin) }));
    return standstill.review(peers, second * 1_000);
  });
}

const cases = [
  ['lacks what most have, until it copies', (s) => ({ ahead: [a, b], copied: s < 7 ? 0 : 100 }), [5, 6]],
  ['lacks what most have had only lately', (s) => ({ ahead: s < 6 ? [a] : [a, b] }), [11]],
  ['lacks what its peers no longer report', (s) => ({ ahead: s < 2 ? [a, b] : [] }), [5]],
  ['is behind, but copies', (s) => ({ ahead: [a, b], copied: s }), []],
  ['lacks what one peer has, and then cannot write', (s) => ({ ahead: [a], hasDiskTrouble: s > 9 }), [10, 11]],
  ['cannot write, and lacks nothing', () => ({ hasDiskTrouble: true }), []],
  ['has entries that no peer copies, until one does', (s) => ({ written: 9, held: s < 7 ? 0 : 9 }), [5, 6]],
  ['writes faster than its peers copy', (s) => ({ written: 100, held: s }), []],
  ['waits for a peer that is catching up', () => ({ written: 9, catchingUp: [b] }), []],
];

for (const [what, factsAt, expected] of cases) {
  test(`judges a node that ${what}`, () => assert.deepEqual(stillSeconds(factsAt), expected));
}
