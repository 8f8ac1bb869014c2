import assert from 'node:assert/strict';
import { test } from 'node:test';
import { stateOf } from '@grapevine/shared/health/group-state.ts';
import { needsAttention } from './group-state.ts';

const group = { owner: 'node-1', paused: false, depth: 3, inFlight: 0, deadLetters: 0, activity: { idleMs: null } };

test('a group with jobs is active only while a worker has one or has just asked for one', () => {
  const cases = [
    [{}, 'no worker', true],
    [{ activity: { idleMs: 60_000 } }, 'no worker', true],
    [{ activity: { idleMs: 60_000 }, inFlight: 1 }, 'active', false],
    [{ activity: { idleMs: 500 } }, 'active', false],
    [{ activity: { idleMs: 500, failing: true } }, 'failing', true],
    [{ activity: null }, 'unknown', false],
    [{ depth: 0 }, 'idle', false],
    [{ depth: 0, deadLetters: 1 }, 'idle', true],
    [{ paused: true, inFlight: 1 }, 'paused', true],
    [{ owner: null }, 'not delivered', true],
  ];
  for (const [changes, ...expected] of cases) {
    const changed = { ...group, ...changes };
    assert.deepEqual([stateOf(changed), needsAttention(changed)], expected, JSON.stringify(changes));
  }
});
