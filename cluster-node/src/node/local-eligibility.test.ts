import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { LocalEligibility } from './local-eligibility.ts';

test('a disk is treated as full from the moment it has no free space until five seconds later', () => {
  const clock = new ManualClock();
  const reserve = { roomBytes: 1 };
  const driver = { rejectionReason: () => undefined, replica: { lastDateMs: 0 } };
  const eligibility = new LocalEligibility({ driver, queues: { isSlow: () => false }, reserve, clock });
  const isFullAfter = (ms, roomBytes) => {
    clock.advance(ms);
    reserve.roomBytes = roomBytes;
    eligibility.whyIneligible('own');
    return eligibility.isAtReserve;
  };
  assert.deepEqual(
    [isFullAfter(0, 1), isFullAfter(0, 0), isFullAfter(4_999, 1), isFullAfter(1, 1)],
    [false, true, true, false],
  );
});
