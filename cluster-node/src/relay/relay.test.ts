import assert from 'node:assert/strict';
import { test } from 'node:test';
import { listLifeMs } from '@grapevine/shared/contracts/cluster/relay.ts';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { Relay } from './relay.ts';

const update = { source: 'bff', copy: 0, seq: 0, added: [], removed: [], signals: [] };

for (const [steps, expected] of [
  [['update'], 0],
  [['update', 'close'], 1],
  [['close', 'update'], 1],
] as const) {
  test(`after ${steps.join(' and ')}, a relay runs ${expected === 0 ? 'a' : 'no'} timer that expires lists`, () => {
    const clock = new ManualClock();
    const relay = new Relay(clock);
    for (const step of steps) relay[step](update);
    clock.advance(listLifeMs);
    assert.equal(relay.size, expected);
  });
}
