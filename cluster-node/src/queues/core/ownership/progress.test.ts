import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Progress } from './progress.ts';

/** A voter that is reviewed every 100 ms. */
class Voter {
  progress = new Progress();
  nowMs = 0;
  othersMs = [5];
  stalledSinceMs = Number.POSITIVE_INFINITY;
  isBusy = false;
  bytes = 100;
  #size = 0;

  pass(ms) {
    for (const endMs = this.nowMs + ms; this.nowMs < endMs;) {
      this.nowMs += 100;
      this.progress.review(this.stalledSinceMs, this.othersMs, this.nowMs, this.isBusy);
    }
  }

  /** Writes one after another, each with its wait. Returns whether the voter is then slow. */
  write(...waitsMs) {
    for (const ms of waitsMs) {
      this.progress.begin(this.bytes, this.nowMs).size = ++this.#size;
      this.pass(ms);
      this.progress.held(this.#size, this.nowMs);
    }
    return this.progress.isSlow;
  }

  get needsProbe() {
    return this.progress.needsProbe(this.othersMs, this.nowMs);
  }
}

test('a voter is slow once its writes have been late for three seconds in a row', () => {
  assert.equal(new Voter().write(3_000), true);
  assert.equal(new Voter().write(1_100, 1_100, 1_100), true);
  assert.equal(new Voter().write(2_900, 100, 2_900), false);
  assert.equal(new Voter().write(...Array(20).fill(900)), false);
});

test('a voter that is busy or writes much is slow only once a write takes four seconds', () => {
  for (const load of [{ isBusy: true }, { bytes: 200_000 }]) {
    const voter = Object.assign(new Voter(), load);
    assert.equal(voter.write(...Array(20).fill(3_900)), false);
    assert.equal(voter.write(4_000), true);
  }
});

test('late writes with a rest between them do not add up', () => {
  const voter = new Voter();
  voter.write(2_000);
  voter.pass(60_000);
  assert.equal(voter.write(2_000), false);
});

test('a voter is slow only if another one is known to be much faster', () => {
  const isSlowBeside = (othersMs) => Object.assign(new Voter(), { othersMs }).write(2_000, 2_000);
  assert.deepEqual([[], [600], [3_000, 3_000], [3_000, 400]].map(isSlowBeside), [false, false, false, true]);
});

test('a voter that lacks votes or entries is slow although its writes are quick', () => {
  const voter = Object.assign(new Voter(), { stalledSinceMs: 0 });
  assert.equal(voter.write(...Array(30).fill(100)), true);
});

test('a write that is refused is not waited for', () => {
  const voter = new Voter();
  voter.progress.failed(voter.progress.begin(100, 0), 0);
  voter.pass(10_000);
  assert.equal(voter.progress.isSlow, false);
});

test('a slow voter has to prove itself, and for longer after each relapse', () => {
  const voter = new Voter();
  const probationSeconds = () => {
    voter.write(4_000);
    voter.pass(100_000);
    const startedMs = voter.nowMs;
    while (voter.progress.isSlow) {
      if (voter.needsProbe) voter.write(0);
      voter.pass(1_000);
    }
    return (voter.nowMs - startedMs) / 1_000;
  };
  assert.deepEqual(Array.from({ length: 5 }, probationSeconds), [10, 20, 40, 80, 80]);
  voter.pass(300_000);
  assert.equal(probationSeconds(), 10);
});

test('a healthy voter probes only while another one is late, and only if it writes nothing else', () => {
  const voter = new Voter();
  assert.equal(voter.needsProbe, false);
  voter.othersMs = [1_500];
  assert.equal(voter.needsProbe, true);
  voter.write(100);
  assert.equal(voter.needsProbe, false);
});

test('each limit for a handover includes its boundary', () => {
  const isSlowAfter = (waitMs, otherMs, bytes = 100) => {
    const progress = new Progress();
    progress.begin(bytes, 0);
    progress.review(Number.POSITIVE_INFINITY, [otherMs], waitMs, false);
    return progress.isSlow;
  };
  assert.deepEqual([isSlowAfter(2_999, 5), isSlowAfter(3_000, 5)], [false, true]);
  assert.deepEqual([isSlowAfter(3_000, 751), isSlowAfter(3_000, 750)], [false, true]);
  assert.deepEqual([isSlowAfter(9_000, 1_000), isSlowAfter(9_000, 999)], [false, true]);
  assert.deepEqual([isSlowAfter(3_000, 5, 65_536), isSlowAfter(3_000, 5, 65_535)], [false, true]);
});

test('a slow voter stays slow for as long as its writes are late, and its probation begins after them', () => {
  const voter = new Voter();
  voter.write(100, 4_000, ...Array(20).fill(1_100));
  assert.equal(voter.write(...Array(20).fill(500)), true);
  assert.equal(voter.write(500), false);
});

test('a write is waited for until a majority has it, and only the oldest write is timed', () => {
  const progress = new Progress();
  for (const size of [1, 2, 3]) progress.begin(100, 100 * size).size = size;
  progress.held(0, 400);
  assert.equal(progress.waitMs, undefined);
  progress.held(2, 500);
  assert.deepEqual([progress.waitMs, progress.isWaiting], [400, true]);
  progress.held(3, 600);
  assert.deepEqual([progress.waitMs, progress.isWaiting], [400, false]);
  const waitMsAt = (nowMs) => {
    progress.review(Number.POSITIVE_INFINITY, [], nowMs, false);
    return progress.waitMs;
  };
  assert.deepEqual([3_999, 4_000].map(waitMsAt), [400, undefined]);
});
