import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { AmnesiaGuard } from './amnesia-guard.ts';

/** Sends a request to `peer` and processes its response. */
function hear(guard: AmnesiaGuard, peer: string, size: number): void {
  guard.requested(peer, 7, 0);
  guard.responded(peer, 7, size);
}

describe('the amnesia guard', () => {
  it('is open from the start if there are no peers', () => {
    const guard = new AmnesiaGuard(false);
    assert.deepEqual([guard.isOpen, guard.hasOpened, guard.due(['b'], 0)], [true, true, []]);
  });

  it('opens when no reachable peer has more than the node itself', () => {
    const guard = new AmnesiaGuard(true);
    guard.review(5, [], 0);
    hear(guard, 'b', 5);
    guard.review(5, ['b', 'c'], 10);
    assert.equal(guard.isOpen, false);
    hear(guard, 'c', 3);
    guard.review(5, ['b', 'c'], 20);
    assert.equal(guard.isOpen, true);
  });

  it('accepts only responses to its own requests, because others may be old', () => {
    const guard = new AmnesiaGuard(true);
    guard.requested('b', 1, 0);
    guard.responded('b', 2, 0);
    guard.responded('c', 1, 0);
    guard.claim(0);
    guard.review(0, ['b'], 2);
    assert.equal(guard.isOpen, false);
    guard.responded('b', 1, 0);
    guard.review(0, ['b'], 3);
    assert.equal(guard.isOpen, true);
  });

  it('asks each peer until it responds, with limits for the rate and the number of open requests', () => {
    const guard = new AmnesiaGuard(true);
    const peers = Array.from({ length: 40 }, (_, i) => `${i}`);
    const first = guard.due(peers, 0);
    assert.equal(first.length, 16);
    for (const [i, peer] of first.entries()) guard.requested(peer, i, 0);
    assert.deepEqual(guard.due(peers, 199), []);
    guard.responded('0', 0, 0);
    assert.equal(guard.due(peers, 199).length, 1);
    assert.deepEqual(guard.due(peers, 200), peers.slice(16, 32));
    assert.deepEqual(guard.due(first, 200), first.slice(1));
  });

  it('asks all peers before its timeout, although the first ones never respond', () => {
    const guard = new AmnesiaGuard(true);
    const peers = Array.from({ length: 40 }, (_, i) => `${i}`);
    for (let nowMs = 0; nowMs < 2_000; nowMs += 200) {
      for (const peer of guard.due(peers, nowMs)) guard.requested(peer, 7, nowMs);
    }
    assert.equal(peers.filter((peer) => guard.unanswered(peer) === 7).length, peers.length);
  });

  it('is not due while many requests are open, until their timeout', () => {
    const guard = new AmnesiaGuard(true);
    guard.review(0, [], 0);
    for (let i = 0; i < 9; i++) guard.requested(`${i}`, i, 0);
    assert.deepEqual([guard.isDue(199), guard.isDue(200)], [false, true]);
    guard.responded('0', 0, 0);
    assert.equal(guard.isDue(1), true);
    assert.deepEqual([new AmnesiaGuard(true).isDue(0), new AmnesiaGuard(false).isDue(0)], [true, false]);
  });

  it('opens after two seconds without responses', () => {
    const guard = new AmnesiaGuard(true);
    guard.review(5, [], 100);
    assert.equal(guard.deadlineMs, 2_100);
    guard.review(5, ['b'], 2_099);
    assert.equal(guard.isOpen, false);
    guard.review(5, ['b'], 2_100);
    assert.equal(guard.isOpen, true);
  });

  it('stays closed while a peer has more of the log, and opens when the log is complete', () => {
    const guard = new AmnesiaGuard(true);
    guard.review(5, [], 0);
    hear(guard, 'b', 9);
    guard.review(5, ['b', 'c'], 60_000);
    assert.deepEqual([guard.isOpen, guard.deadlineMs], [false, Number.POSITIVE_INFINITY]);
    guard.review(9, ['b', 'c'], 60_001);
    assert.equal(guard.isOpen, true);
  });

  it('stays open', () => {
    const guard = new AmnesiaGuard(true);
    hear(guard, 'b', 0);
    guard.review(0, ['b'], 0);
    guard.claim(99);
    guard.review(0, ['b', 'c'], 1);
    assert.equal(guard.isOpen, true);
  });

  it('needs no less after a suspension if it has never opened', () => {
    const guard = new AmnesiaGuard(true);
    guard.claim(5);
    guard.close();
    hear(guard, 'b', 0);
    guard.review(5, ['b', 'c'], 0);
    assert.equal(guard.isOpen, false);
    guard.review(4, ['b', 'c'], 60_000);
    assert.equal(guard.isOpen, false);
    guard.review(5, ['b', 'c'], 60_000);
    assert.equal(guard.isOpen, true);
  });

  it('needs responses from half of the peers after the process was suspended, and waits longer for them', () => {
    const guard = new AmnesiaGuard(true);
    hear(guard, 'b', 0);
    guard.review(0, ['b'], 0);
    guard.close();
    assert.deepEqual([guard.isOpen, guard.hasOpened], [false, true]);
    guard.responded('b', 7, 0);
    guard.review(0, ['b', 'c', 'd'], 60_000);
    assert.deepEqual([guard.isOpen, guard.deadlineMs], [false, 70_000]);
    hear(guard, 'b', 0);
    guard.review(0, ['b', 'c', 'd'], 61_000);
    assert.equal(guard.isOpen, false);
    hear(guard, 'c', 0);
    guard.review(0, ['b', 'c', 'd'], 62_000);
    assert.equal(guard.isOpen, true);
    guard.close();
    guard.review(0, ['b'], 70_000);
    guard.review(0, ['b'], 79_999);
    assert.equal(guard.isOpen, false);
    guard.review(0, ['b'], 80_000);
    assert.equal(guard.isOpen, true);
  });
});
