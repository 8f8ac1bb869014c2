import assert from 'node:assert/strict';
import { test } from 'node:test';
import { UsageMeter } from './usage-meter.ts';

function meteredNode() {
  const node = { ms: 0, usedBytes: 1e9, roomBytes: 14_400_000, isCatchingUp: false };
  const meter = new UsageMeter({
    sizes: () => ({ usedBytes: node.usedBytes, reusableBytes: 0, byTable: new Map() }),
    roomBytes: () => node.roomBytes,
    isCatchingUp: () => node.isCatchingUp,
    clock: { monotonicMs: () => node.ms },
  });
  /** Measures once a minute. Returns the growth of a day, and the days until the disk is full. */
  const grow = (minutes, bytesPerMinute) => {
    for (let i = 0; i < minutes; i++) {
      meter.measure();
      node.ms += 60_000;
      node.usedBytes += bytesPerMinute;
    }
    const { growthBytesPerDay, daysUntilFull } = meter.measure();
    return [growthBytesPerDay, daysUntilFull];
  };
  return { node, grow };
}

test('the forecast begins after ten minutes, and follows the last day', () => {
  const { grow } = meteredNode();
  assert.deepEqual(grow(9, 1_000), [null, null]);
  assert.deepEqual(grow(1, 1_000), [1_440_000, 10]);
  grow(720, 1_000);
  assert.deepEqual(grow(725, 0), [720_000, 20]);
  assert.deepEqual(grow(720, 0), [0, null]);
  assert.deepEqual(grow(1_445, -1_000), [-1_440_000, null]);
});

test('a wipe and a catch-up are no growth', () => {
  const { node, grow } = meteredNode();
  grow(9, 0);
  grow(1, 1e9);
  grow(1, -1e9);
  assert.deepEqual(grow(4, 0), [0, null]);
  node.isCatchingUp = true;
  assert.deepEqual(grow(20, 1e9), [null, null]);
  node.isCatchingUp = false;
  assert.deepEqual(grow(10, 1_000), [1_440_000, 10]);
});

test('a disk without room is full at once, and one of unknown size never', () => {
  const { node, grow } = meteredNode();
  node.roomBytes = 0;
  assert.deepEqual(grow(0, 0), [null, 0]);
  node.roomBytes = undefined;
  assert.deepEqual(grow(10, 1_000), [1_440_000, null]);
});
