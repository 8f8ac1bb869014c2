import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { LoadLimits } from './load-limits.ts';
import { tooManyOpen } from './reserved-slots.ts';

const requestOf = (subject) => ({ identity: { subject, scopes: [] }, address: '127.0.0.1' });

test('the last tenth of the slots is kept for callers with few open requests', (t) => {
  const limits = new LoadLimits({ maxInFlight: 100, maxStreams: 10, maxLoopDelayMs: 100 }, {}, new ManualClock());
  t.after(() => limits.stop());
  const enter = (subject) => limits.enter(requestOf(subject), false);
  for (let i = 0; i < 90; i++) assert.equal(enter('greedy'), undefined);
  assert.deepEqual(['greedy', 'ada', 'ada', 'ada'].map(enter), [tooManyOpen, undefined, undefined, tooManyOpen]);
  limits.leave(requestOf('ada'));
  assert.equal(enter('ada'), undefined);
  assert.deepEqual([limits.status().inFlight, limits.status().shed['in-flight']], [92, 2]);
});
