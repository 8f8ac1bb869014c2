import assert from 'node:assert/strict';
import { EventEmitter } from 'node:events';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { running } from '../background/scheduler.fixture.ts';
import { askingToVerify, refetchingBodies } from './create-comparison.ts';

for (const search of [askingToVerify, refetchingBodies]) {
  test(`${search.name} slows down, and is back within a second when a status poll makes hash-only entries unverified`, async () => {
    const clock = new ManualClock();
    const times = [];
    const round = async () => {
      times.push(clock.monotonicMs());
      return false;
    };
    const comparison = { hasUnverifiedEntries: false, verify: round, refetchBodies: round };
    const node = { driver: { events: new EventEmitter() }, eligibility: { events: new EventEmitter(), comparison } };
    const pass = async (ms) => {
      for (let passed = 0; passed < ms; passed += 100) await turn(clock.advance(100));
    };
    const scheduler = running(search(comparison, node), clock);
    await pass(22_000);
    node.eligibility.events.emit('compared');
    await pass(1_000);
    assert.equal(times.at(-1) - times.at(-2), 5_000);

    // As after the agreed time has gone back: no member has changed, and nothing has arrived.
    comparison.hasUnverifiedEntries = true;
    node.eligibility.events.emit('compared');
    times.length = 0;
    await pass(1_000);
    assert.notEqual(times.length, 0);
    await pass(30_000);
    assert.ok(times.length < 40, `${times.length} rounds`);
    await scheduler.stop();
  });
}
