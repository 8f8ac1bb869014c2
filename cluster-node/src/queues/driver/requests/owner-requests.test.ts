import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { OwnerRequests } from './owner-requests.ts';

for (const [hasQuorum, expectedMs] of [
  [true, 8_000],
  [false, 2_000],
]) {
  test(`an unconfirmed request fails after ${expectedMs} ms if its node has ${hasQuorum ? 'a' : 'no'} quorum`, async () => {
    const driver = {
      clock: new ManualClock(),
      hasStarted: true,
      queues: { ownerOf: () => 'this node' },
      isWorthWaiting: () => hasQuorum,
      request: () => new Promise(() => {}),
    };
    const seen = { code: undefined, afterMs: 0 };
    new OwnerRequests({ driver }).confirmed({ type: 'remove', group: 'jobs' }).catch(({ code }) => (seen.code = code));
    for (; seen.code === undefined && seen.afterMs < 60_000; seen.afterMs += 1_000) {
      driver.clock.advance(1_000);
      await nextTurn();
    }
    assert.deepEqual(seen, { code: 'NO_QUORUM', afterMs: expectedMs });
  });
}
