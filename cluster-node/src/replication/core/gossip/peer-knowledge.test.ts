import assert from 'node:assert/strict';
import { it } from 'node:test';
import { PeerKnowledge } from './peer-knowledge.ts';

const peer = 'b'.repeat(32);
const [first, second] = ['1'.repeat(32), '2'.repeat(32)];

it('a fruitless pull discards what the peer had reported before, but not newer reports', () => {
  const knowledge = new PeerKnowledge('a'.repeat(32));
  const say = (origin: string, size: number) => knowledge.note(peer, 1, [{ origin, size }], new Map());
  say(first, 5);
  say(second, 7);
  const promised = knowledge.aheadBy(peer);
  say(second, 8);
  knowledge.retract(peer, promised);
  assert.deepEqual([...knowledge.aheadBy(peer)], [[second, 8]]);
  assert.deepEqual(knowledge.aheadPeers(), [peer]);
  knowledge.retract(peer, knowledge.aheadBy(peer));
  assert.deepEqual(knowledge.aheadPeers(), []);
});

it('a node that lost its disk counts once', () => {
  const own = 'a'.repeat(32);
  const [before, now] = ['b'.repeat(32), 'c'.repeat(32)];
  const knowledge = new PeerKnowledge(own);
  for (const origin of [before, now]) knowledge.note(origin, 1, [{ origin: own, size: 3 }], new Map([[own, 3]]));
  assert.equal(
    knowledge.holders(3, (peer) => peer === now),
    1,
  );
});

it('remembers what a peer had more of, after it has stopped responding', () => {
  const knowledge = new PeerKnowledge('a'.repeat(32));
  const flushed = new Map([[first, 5]]);
  const report = [
    { origin: first, size: 7 },
    { origin: second, size: 2 },
  ];
  knowledge.note(peer, 1, report, flushed);
  knowledge.doubt(peer);
  knowledge.doubt(peer);
  assert.deepEqual(knowledge.aheadPeers(), []);
  assert.deepEqual(
    [...knowledge.undelivered(peer, flushed)],
    [
      [first, 7],
      [second, 2],
    ],
  );
  flushed.set(first, 7);
  assert.deepEqual([...knowledge.undelivered(peer, flushed)], [[second, 2]]);
  knowledge.noteTotal(peer, 1, 7);
  assert.equal(knowledge.undelivered(peer, flushed).size, 0);
});
