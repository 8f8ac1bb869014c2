import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Attempt } from './attempt.ts';
import { Exchange } from './exchange.ts';
import { IdleTimeouts } from './idle-timeouts.ts';
import { SignsOfLife } from './signs-of-life.ts';

const ignore = () => {};

/** Starts a download with a timeout of a second, whose client's buffers are full. */
function blockedDownload(t) {
  t.mock.timers.enable({ apis: ['setInterval'] });
  const host = { heard: ignore, suspect: ignore, quiet: ignore };
  const owner = { idleTimeouts: new IdleTimeouts(), host, life: new SignsOfLife() };
  const attempt = new Attempt({ ...owner, onStalled: ignore, onFinished: ignore }, {}, 1_000);
  const abort = t.mock.fn();
  attempt.started(200, { 'content-length': '10000000' }, { pause: ignore, resume: ignore });
  attempt.pipeTo({ write: () => false, end: ignore, abort });
  attempt.received(Buffer.alloc(1));
  const isCutAfter = (ms) => {
    t.mock.timers.tick(ms);
    return abort.mock.callCount() > 0;
  };
  return { attempt, isCutAfter };
}

test('a download waits ten times as long for its client as for its upstream', (t) => {
  const { isCutAfter } = blockedDownload(t);
  assert.deepEqual([isCutAfter(10_000), isCutAfter(1_000)], [false, true]);
});

test('when the client has caught up, the upstream has its usual time again', (t) => {
  const { attempt, isCutAfter } = blockedDownload(t);
  assert.equal(isCutAfter(5_000), false);
  attempt.resume();
  assert.deepEqual([isCutAfter(1_000), isCutAfter(100)], [false, true]);
});

/** Starts an attempt with a timeout of a second, and 500 ms until its deadline. */
function nearDeadline(t) {
  t.mock.timers.enable({ apis: ['setInterval'] });
  const host = { heard: ignore, suspect: ignore, quiet: ignore };
  const onFinished = t.mock.fn();
  const owner = { idleTimeouts: new IdleTimeouts(), host, life: new SignsOfLife(), onFinished };
  const exchange = new Exchange({ headers: [], idleTimeoutMs: 1_000, deadlineMs: 500, onInterim: ignore });
  const attempt = exchange.startAttempt(owner, 0, ignore);
  attempt.response.catch(ignore);
  const isCutAfter = (ms) => {
    t.mock.timers.tick(ms);
    return onFinished.mock.callCount() > 0;
  };
  return { attempt, isCutAfter };
}

test('the deadline does not shorten the timeout of a response that has begun', (t) => {
  const { attempt, isCutAfter } = nearDeadline(t);
  attempt.started(200, { 'content-length': '10000000' }, { pause: ignore, resume: ignore });
  attempt.pipeTo({ write: () => true, end: ignore, abort: ignore });
  assert.deepEqual([isCutAfter(1_000), isCutAfter(100)], [false, true]);
});

test('interim responses do not postpone the deadline', (t) => {
  const { attempt, isCutAfter } = nearDeadline(t);
  assert.equal(isCutAfter(400), false);
  attempt.interim(102, {});
  assert.deepEqual([isCutAfter(100), isCutAfter(100)], [false, true]);
});
