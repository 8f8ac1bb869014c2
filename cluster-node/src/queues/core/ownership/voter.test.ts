import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { Claim } from '../records/records.ts';
import { ClaimBoard } from './claim-board.ts';
import { type VoteResponse, Voter } from './voter.ts';

const claim: Claim = { slot: 3, epoch: 1, origin: 'a', boot: 1 };
const later: Claim = { slot: 3, epoch: 2, origin: 'b', boot: 1 };

function responseWith(size: number, isRecovering = false): VoteResponse {
  return { requestId: 1, agreed: [], vector: new Map([['a', size]]), isRecovering };
}

function voterWith(voters: readonly string[], hasLostData: boolean) {
  const applied = new Map<string, number>();
  const board = new ClaimBoard();
  board.claimed(claim);
  return { applied, board, voter: new Voter('node-1', voters, hasLostData, board, applied) };
}

describe('a voter', () => {
  it('recognizes an owner from its vote until a vote for a higher claim that is not preliminary', () => {
    const { voter, board } = voterWith(['node-1', 'node-2', 'node-3'], false);
    const recognized = () => ['a', 'b'].map((origin) => voter.recognizedSlots(origin));
    assert.deepEqual(recognized(), [0n, 0n]);
    voter.respond({ requestId: 1, claims: [claim] });
    assert.deepEqual(recognized(), [0b1000n, 0n]);
    board.claimed(later);
    voter.respond({ requestId: 1, claims: [later], preliminary: [3] });
    assert.deepEqual(recognized(), [0b1000n, 0n]);
    voter.respond({ requestId: 2, claims: [later] });
    voter.respond({ requestId: 2, claims: [claim] });
    assert.deepEqual(recognized(), [0n, 0b1000n]);
  });

  it('agrees only to the highest claim that it knows', () => {
    const { voter, board } = voterWith(['node-1', 'node-2', 'node-3'], false);
    const request = { requestId: 7, claims: [claim, later] };
    assert.deepEqual(voter.respond(request).agreed, [3]);
    assert.equal(voter.agreesTo(claim), true);
    board.claimed(later);
    assert.equal(voter.agreesTo(claim), false);
    assert.equal(voter.agreesTo(later), true);
  });

  it('abstains after the loss of its disk until it has what a majority had', () => {
    const voters = ['node-1', 'node-2', 'node-3', 'node-4', 'node-5'];
    const { voter, applied } = voterWith(voters, true);
    const review = (): boolean => {
      voter.review();
      return voter.agreesTo(claim);
    };
    applied.set('a', 10);
    voter.learn('node-2', responseWith(10));
    voter.learn('node-3', responseWith(9));
    voter.learn('node-4', responseWith(5, true));
    assert.equal(review(), false, 'one of the three others is recovering itself');
    voter.learn('node-5', responseWith(12));
    assert.equal(review(), false, 'node-5 has more');
    applied.set('a', 12);
    assert.equal(review(), true);
  });

  it('waits for all others of five, because a paused owner may still count what it endorsed before the loss', () => {
    const { voter, applied } = voterWith(['node-1', 'node-2', 'node-3', 'node-4', 'node-5'], true);
    applied.set('a', 10);
    for (const other of ['node-2', 'node-3', 'node-4']) voter.learn(other, responseWith(10));
    voter.review();
    assert.equal(voter.isRecovering, true);
    voter.learn('node-5', responseWith(11));
    applied.set('a', 11);
    voter.review();
    assert.equal(voter.isRecovering, false);
  });

  it('needs a majority of the others, so that a new fourth voter can replace a dead one', () => {
    const { voter, applied } = voterWith(['node-1', 'node-2', 'node-3', 'node-4'], true);
    applied.set('a', 10);
    voter.learn('node-2', responseWith(10));
    voter.review();
    assert.equal(voter.isRecovering, true);
    voter.learn('node-3', responseWith(10));
    voter.review();
    assert.equal(voter.isRecovering, false);
  });

  it('fetches what a restored voter has before it starts a cluster that has lost everything else', () => {
    const { voter, applied } = voterWith(['node-1', 'node-2', 'node-3'], true);
    voter.learn('node-2', responseWith(0, true));
    voter.learn('node-3', responseWith(4, true));
    voter.review();
    assert.equal(voter.isRecovering, true);
    applied.set('a', 4);
    voter.review();
    assert.equal(voter.isRecovering, false);
  });

  it('does not wait for entries that another voter has lost meanwhile', () => {
    const { voter, applied } = voterWith(['node-1', 'node-2', 'node-3'], true);
    applied.set('a', 10);
    voter.learn('node-2', responseWith(10));
    voter.learn('node-3', responseWith(50));
    voter.learn('node-3', responseWith(60));
    voter.review();
    assert.equal(voter.isRecovering, true);
    voter.learn('node-3', responseWith(8));
    voter.review();
    assert.equal(voter.isRecovering, false);
  });

  it('starts in a new cluster, once all voters have said that they have nothing to remember', () => {
    const { voter, applied } = voterWith(['node-1', 'node-2', 'node-3'], true);
    voter.learn('node-2', responseWith(0, true));
    voter.review();
    assert.equal(voter.isRecovering, true, 'node-3 may remember something');
    voter.learn('node-3', responseWith(4));
    voter.review();
    assert.equal(voter.isRecovering, true, 'node-3 does');
    applied.set('a', 4);
    voter.review();
    assert.equal(voter.isRecovering, false);
  });

  it('does not vote unless it is configured', () => {
    assert.equal(voterWith(['node-2'], false).voter.agreesTo(claim), false);
  });
});
