import assert from 'node:assert/strict';
import { test } from 'node:test';
import { noPeers, setPeers } from '../choice/choose-instance.ts';
import { unranked } from '../choice/ranked-choice.ts';
import { InstanceHealth } from './instance-health.ts';

const options = { breaker: { windowMs: 10_000, resetMs: 5_000 }, ejection: { failures: 5, baseMs: 1_000 } };
const request = { route: 'web', method: 'GET', path: '/', caller: 'ada', isTimed: true, upgrade: false };

test('a slow response counts against an instance, unless the instance has just shed load', () => {
  for (const [shedMs, isLate] of [
    [3_000, true],
    [4_000, true],
    [4_001, false],
    [4_500, false],
  ]) {
    using busy = new InstanceHealth(options, { away: false });
    using quick = new InstanceHealth(options, { away: false });
    const peers = noPeers(false, 0);
    setPeers([{ health: busy }, { health: quick }], { peers, rankOf: () => unranked });
    for (let nowMs = 0; nowMs < 1_000; nowMs++) {
      for (const health of [busy, quick]) health.succeeded(health.begin(request, peers, nowMs), nowMs + 1);
    }
    const slow = busy.begin(request, peers, 2_000);
    busy.shed(busy.begin(request, peers, shedMs), shedMs);
    busy.succeeded(slow, 5_000);
    assert.equal(slow.isLate, isLate);
  }
});
