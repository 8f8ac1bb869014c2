/** Follows one claim of `Ownership` through its states. The test plays the disk and the other voters. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ClaimBoard } from './claim-board.ts';
import { Ownership } from './ownership.ts';
import { preferredSlots } from './slots.ts';
import { Voter } from './voter.ts';

const voteMs = 2_000;
/** `voteMs` on a slow clock. */
const waitMs = 2_100;
const voters = ['node-1', 'node-2', 'node-3'];
const [slot] = preferredSlots('node-1', voters);
const claimOf = (origin, epoch) => ({ slot, epoch, origin, boot: 1 });
const never = Number.POSITIVE_INFINITY;

/** `node-1` with the origin `a`, which claims a slot of the origin `b` at time 0. */
class Claimant {
  board = new ClaimBoard();
  applied = new Map();
  isConfirming = false;
  claim = claimOf('a', 2);

  constructor() {
    const { board, applied } = this;
    const voter = new Voter('node-1', voters, false, board, applied);
    const ports = { board, voter, applied, random: { float: () => 0.5 }, isConfirming: () => this.isConfirming };
    this.ownership = new Ownership({ name: 'node-1', origin: 'a', boot: 1, voters, voteMs }, ports);
    this.ownership.useNodes(voters);
    board.claimed(claimOf('b', 1));
    assert.deepEqual(this.advance(0), [{ type: 'claim', claims: [this.claim] }]);
  }

  /** Returns the effects, except for a request for votes, which becomes `request`. */
  advance(nowMs) {
    const effects = this.ownership.advance(nowMs);
    this.request = effects.findLast(({ type }) => type === 'ask')?.request ?? this.request;
    return effects.filter(({ type }) => type !== 'ask');
  }

  /** A voter agrees to a request. Returns the effects. */
  agree(nowMs, { voter = 'node-2', request = this.request, vector = new Map() } = {}) {
    const response = { requestId: request.requestId, agreed: [slot], vector, isRecovering: false };
    this.ownership.respond(voter, response, nowMs);
    return this.advance(nowMs);
  }

  /** The claim is on the disk, and the previous owner has released the slot. */
  sample() {
    this.board.claimed(this.claim);
    this.board.released({ to: this.claim });
    this.advance(0);
    assert.deepEqual(this.agree(0), []);
    return this;
  }

  start() {
    assert.deepEqual(this.sample().agree(0), [{ type: 'start', claim: this.claim }]);
    return this;
  }

  rights(nowMs) {
    return { deliver: this.ownership.mayDeliver(slot, nowMs), confirm: this.ownership.mayConfirm(slot, nowMs) };
  }
}

test('without a release, a claimant waits out the right of the previous owner from its first majority', () => {
  const node = new Claimant();
  node.board.claimed(node.claim);
  node.advance(0);
  node.agree(50);
  for (const nowMs of [1_000, 2_000, 49 + waitMs]) {
    assert.deepEqual([node.advance(nowMs), node.agree(nowMs), node.request.preliminary], [[], [], [slot]]);
    assert.deepEqual(node.rights(nowMs), { deliver: false, confirm: false });
  }
  assert.equal(node.ownership.wakeAtMs, 50 + waitMs);
  const preliminary = node.request;
  node.advance(50 + waitMs);
  assert.deepEqual([node.request.preliminary, node.ownership.stalledSinceMs], [[], 50 + waitMs]);
  assert.deepEqual(node.agree(50 + waitMs, { request: preliminary }), [], 'a preliminary vote is no sample');
  assert.deepEqual(node.agree(50 + waitMs), [{ type: 'start', claim: node.claim }]);
});

test('a claimant starts only when it has what a majority of the voters has, and may decide', () => {
  const node = new Claimant().sample();
  assert.deepEqual(node.agree(1, { voter: 'node-4' }), []);
  assert.deepEqual(node.agree(1, { vector: new Map([['b', 1]]) }), []);
  node.applied.set('b', 1);
  node.ownership.mayDecide = false;
  assert.deepEqual([node.advance(2), node.ownership.stalledSinceMs], [[], never]);
  node.ownership.mayDecide = true;
  assert.equal(node.ownership.isDue(3), true);
  assert.deepEqual(node.advance(3), [{ type: 'start', claim: node.claim }]);
  assert.deepEqual([node.advance(4), node.ownership.isDue(5)], [[], false]);
  assert.equal(node.ownership.isDue(node.ownership.wakeAtMs), true);
});

test('the right of an owner lasts from the newest request to which a majority has agreed', () => {
  const node = new Claimant().start();
  const first = node.request;
  node.advance(1_000);
  assert.deepEqual(node.rights(voteMs - 1), { deliver: true, confirm: true });
  assert.deepEqual(node.rights(voteMs), { deliver: false, confirm: false });
  node.agree(1_300);
  node.agree(1_300, { request: first });
  assert.equal(node.ownership.stalledSinceMs, 1_000 + voteMs);
});

test('an owner confirms but does not deliver while it may not decide, or once it is outbid', () => {
  for (const change of [(node) => (node.ownership.mayDecide = false), (node) => node.board.claimed(claimOf('b', 3))]) {
    const node = new Claimant().start();
    change(node);
    assert.deepEqual(node.rights(1), { deliver: false, confirm: true });
  }
});

test('an owner releases its slot only after its pending records, and only while it has its right', () => {
  for (const [nowMs, isConfirming, releaseTo] of [
    [2, false, claimOf('b', 3)],
    [voteMs, true, undefined],
  ]) {
    const node = new Claimant().start();
    node.isConfirming = true;
    node.board.claimed(claimOf('b', 3));
    assert.deepEqual([node.advance(1), node.rights(1)], [[], { deliver: false, confirm: true }]);
    node.isConfirming = isConfirming;
    assert.deepEqual(node.advance(nowMs), [{ type: 'stop', slot, releaseTo }]);
    assert.deepEqual(node.rights(nowMs), { deliver: false, confirm: false });
  }
});

test('a claimant that is outbid before it starts neither stops nor releases anything', () => {
  const node = new Claimant().sample();
  node.board.claimed(claimOf('b', 3));
  assert.deepEqual([node.advance(1), node.ownership.wakeAtMs], [[], voteMs]);
});

test('the winner of a tie claims the next epoch at once, unless it has started', () => {
  const claimant = new Claimant().sample();
  const owner = new Claimant().start();
  for (const { board } of [claimant, owner]) board.claimed(claimOf('A', 2));
  assert.deepEqual(claimant.advance(1), [{ type: 'claim', claims: [claimOf('a', 3)] }]);
  assert.deepEqual([owner.advance(1), owner.rights(1).deliver], [[], true]);
});

test('a vote for an earlier claim does not count for the next claim', () => {
  const node = new Claimant().sample();
  const earlier = node.request;
  node.board.claimed(claimOf('A', 2));
  node.advance(1);
  node.board.claimed(claimOf('a', 3));
  node.advance(2);
  node.agree(3, { request: earlier });
  assert.equal(node.ownership.stalledSinceMs, 1);
});

test('a claim that does not reach the disk is repeated, and gets no votes meanwhile', () => {
  const node = new Claimant();
  assert.deepEqual([node.advance(voteMs - 1), node.request.claims], [[], []]);
  assert.deepEqual(node.advance(voteMs), [{ type: 'claim', claims: [node.claim] }]);
  assert.deepEqual([node.advance(2 * voteMs), node.ownership.stalledSinceMs], [[], voteMs], 'the pause doubles');
});

test('voters are asked ever more rarely about an undecided claim, and five times per vote afterwards', () => {
  const pauses = (node, count) => {
    let nowMs = 0;
    return Array.from({ length: count }, () => {
      const pauseMs = node.ownership.wakeAtMs - nowMs;
      nowMs += pauseMs;
      node.advance(nowMs);
      return pauseMs;
    });
  };
  const claiming = new Claimant();
  claiming.board.claimed(claiming.claim);
  claiming.advance(0);
  for (const node of [claiming, new Claimant().sample()]) {
    assert.deepEqual(pauses(node, 7), [10, 20, 40, 80, 160, 320, 400]);
  }
  assert.deepEqual(pauses(new Claimant().start(), 3), [10, 400, 400]);
});

test('a node claims a slot on request only if the slot is unused, and the node is part of a majority', () => {
  const unused = slot + 1;
  for (const [available, mayDecide, wanted, expected] of [
    [['node-1', 'node-2'], true, unused, 1],
    [['node-1', 'node-2'], false, unused, 0],
    [['node-1', 'node-4'], true, unused, 0],
    [['node-2', 'node-3'], true, unused, 0],
    [voters, true, unused + 1, 0],
  ]) {
    const node = new Claimant().start();
    node.board.claimed({ ...claimOf('b', 1), slot: unused + 1 });
    node.ownership.useNodes(available, []);
    node.ownership.mayDecide = mayDecide;
    node.ownership.request(wanted);
    assert.equal(node.advance(1).length, expected, `${available} ${mayDecide} ${wanted}`);
    assert.equal(node.ownership.wakeAtMs > 1, true);
  }
});

test('an owner is treated as replaced once it should own nothing and its right has lapsed', () => {
  const { ownership } = new Claimant().start();
  assert.equal(ownership.isReplaced(slot, voteMs), false);
  ownership.useNodes(voters, ['node-2', 'node-3']);
  assert.deepEqual([ownership.isReplaced(slot, voteMs - 1), ownership.isReplaced(slot, voteMs)], [false, true]);
});

test('an owner that is outbid at the moment when its right ends lets the takeover end before it claims again', () => {
  const node = new Claimant().start();
  node.board.claimed(claimOf('b', 3));
  assert.deepEqual(node.advance(voteMs), [{ type: 'stop', slot, releaseTo: undefined }]);
  assert.equal(node.ownership.wakeAtMs, voteMs + waitMs + voteMs);
});
