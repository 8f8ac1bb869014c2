import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ClaimBoard } from './claim-board.ts';
import { Ownership, type OwnershipEffect } from './ownership.ts';
import { preferredSlots } from './slots.ts';
import { Voter } from './voter.ts';

const voteMs = 2_000;
const voters = ['node-1', 'node-2', 'node-3'];
const [slot = 0] = preferredSlots('node-1', voters);

/** `node-1`, which should own a slot. `isUsed`: another node has claimed it. */
function openOwnership(isUsed = true) {
  const board = new ClaimBoard();
  const applied = new Map<string, number>();
  const options = { name: 'node-1', origin: 'a', boot: 1, voters, voteMs };
  const random = { float: () => 0.5, below: () => 0, bytes: (length) => new Uint8Array(length) };
  const voter = new Voter('node-1', voters, false, board, applied);
  const ownership = new Ownership(options, { board, voter, applied, random, isConfirming: () => false });
  ownership.useNodes(voters);
  let nowMs = 0;
  const takeOver = () => board.claimed({ slot, epoch: (board.highest(slot)?.epoch ?? 0) + 1, origin: 'b', boot: 1 });
  let hasClaimed = false;
  const advance = (): readonly OwnershipEffect[] => {
    // A claim is on the disk a moment later.
    nowMs = hasClaimed ? nowMs + 1 : Math.max(nowMs + 1, ownership.wakeAtMs);
    const effects = ownership.advance(nowMs);
    hasClaimed = effects.some(({ type }) => type === 'claim');
    for (const effect of effects) if (effect.type === 'claim') for (const claim of effect.claims) board.claimed(claim);
    return effects;
  };
  /** Returns the time of the next claim. */
  const nextClaim = (): number => {
    while (!advance().some(({ type }) => type === 'claim'));
    return nowMs;
  };
  /**
   * The other voters agree until this node owns the slot, except to the first `late` requests. Returns how long that
   * takes.
   */
  const win = (late = 0): number => {
    const startedMs = nowMs;
    let asked = 0;
    for (let effects = advance(); !effects.some(({ type }) => type === 'start'); effects = advance()) {
      for (const effect of effects) {
        if (effect.type !== 'ask') continue;
        const agreed = asked++ < late ? [] : [slot];
        const response = { requestId: effect.request.requestId, agreed, vector: applied, isRecovering: false };
        ownership.respond('node-2', response, nowMs);
      }
    }
    return nowMs - startedMs;
  };
  if (isUsed) takeOver();
  /**
   * Time passes, in which the other voters report what `sizesAt` says they have of one log. Returns whether this node
   * claims the slot.
   */
  const claimsWithin = (forMs, sizesAt) => {
    for (const untilMs = nowMs + forMs; nowMs < untilMs;) {
      for (const [i, size] of sizesAt(nowMs).entries()) {
        const response = { requestId: 0, agreed: [], vector: new Map([['b', size]]), isRecovering: false };
        ownership.respond(voters[i + 1], response, nowMs);
      }
      if (advance().some(({ type }) => type === 'claim')) return true;
    }
    return false;
  };
  return { ownership, applied, takeOver, nextClaim, win, claimsWithin, now: () => nowMs };
}

test('a node that claims a slot in vain does so ever more rarely, until it has owned the slot', () => {
  const { takeOver, nextClaim, win } = openOwnership();
  const intervals = (count: number): number[] => {
    let lastMs = nextClaim();
    return Array.from({ length: count }, () => {
      takeOver();
      const atMs = nextClaim();
      const interval = (atMs - lastMs) / voteMs;
      lastMs = atMs;
      return interval;
    });
  };
  assert.deepEqual(intervals(7), [1, 2, 4, 8, 16, 16, 16]);
  win();
  takeOver();
  assert.deepEqual(intervals(2), [1, 2]);
});

test('earlier claims in vain delay no claim once the node has owned the slot, or another owner has dropped out', () => {
  const changes = [({ win }) => win(), ({ ownership }) => ownership.useNodes(['node-1', 'node-2'])];
  for (const change of changes) {
    const node = openOwnership();
    node.nextClaim();
    for (let i = 0; i < 4; i++) {
      node.takeOver();
      node.nextClaim();
    }
    change(node);
    node.takeOver();
    const sinceMs = node.now();
    const waitedMs = node.nextClaim() - sinceMs;
    assert.ok(waitedMs < 2 * voteMs, `${waitedMs} ms`);
  }
});

test('the first owner of a slot needs some milliseconds, even if its claim reaches the voters late', () => {
  const { ownership, win } = openOwnership(false);
  ownership.request(slot);
  const tookMs = win(2);
  assert.ok(tookMs < 100, `${tookMs} ms`);
});

test('an owner does not outbid the node that it has just released a slot to, unless the available nodes change', () => {
  const waits = [voters, ['node-1', 'node-2']].map((available) => {
    const { ownership, takeOver, nextClaim, win, now } = openOwnership();
    win();
    takeOver();
    const releasedMs = now();
    const types = ownership.advance(releasedMs).map(({ type }) => type);
    assert.deepEqual(types, ['stop']);
    ownership.useNodes(available);
    const claimsAtOnce = ownership.advance(releasedMs).some(({ type }) => type === 'claim');
    return claimsAtOnce ? 0 : nextClaim() - releasedMs;
  });
  assert.deepEqual(waits, [voteMs, 0]);
});

test('a voter that is far behind leaves a slot to its owner, also until it has what was written while it caught up', () => {
  const { applied, claimsWithin, now } = openOwnership();
  const growing = (atMs) => [1_000 + atMs, 1_000 + atMs];
  assert.equal(claimsWithin(60_000, growing), false);
  applied.set('b', 1_000);
  assert.equal(claimsWithin(10_000, growing), false);
  applied.set('b', 1_000 + now());
  assert.equal(claimsWithin(voteMs, growing), true);
});

test('a voter claims a slot once it has what a majority has, or what is left of it', () => {
  const ahead = openOwnership();
  ahead.applied.set('b', 5);
  assert.equal(
    ahead.claimsWithin(1, () => [5, 1_000]),
    true,
  );
  const shrunk = openOwnership();
  shrunk.applied.set('b', 5);
  assert.equal(
    shrunk.claimsWithin(10_000, () => [9, 9]),
    false,
  );
  assert.equal(
    shrunk.claimsWithin(voteMs, () => [5, 9]),
    true,
  );
});

test('an owner that was replaced while it stalled lets the takeover end before it claims the slot back', () => {
  const { ownership, takeOver, nextClaim, win, claimsWithin, now } = openOwnership();
  nextClaim();
  win();
  claimsWithin(5_000, () => []);
  takeOver();
  assert.deepEqual(ownership.advance(now()), [{ type: 'stop', slot, releaseTo: undefined }]);
  assert.equal(ownership.wakeAtMs - now(), 4_100);
  ownership.useNodes(['node-1', 'node-3']);
  assert.partialDeepStrictEqual(ownership.advance(now()), [{ type: 'claim' }], 'unless the other one is gone');
});
