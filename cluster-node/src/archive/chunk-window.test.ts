import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { ChunkWindow } from './chunk-window.ts';

const chunkBytes = 512 * 1024;

/** Transfers an object for each number of chunks, on a network that carries one chunk after another. */
async function transfer(objects, chunkMs, clock = new ManualClock(), window = new ChunkWindow(clock)) {
  const open = [];
  const seen = { mostOpen: 0, longestSilenceMs: 0 };
  const transfers = objects.map((count) => {
    let lastMs = clock.monotonicMs();
    const onProgress = () => {
      seen.longestSilenceMs = Math.max(seen.longestSilenceMs, clock.monotonicMs() - lastMs);
      lastMs = clock.monotonicMs();
    };
    const chunks = [...new Array(count).keys()];
    const send = (chunk) => new Promise((resolve) => open.push(() => resolve(chunk)));
    const call = { signal: new AbortController().signal, onProgress };
    return window.transfer(call, chunks, chunkBytes, send).then((results) => assert.deepEqual(results, chunks));
  });
  for (await new Promise(setImmediate); open.length > 0; await new Promise(setImmediate)) {
    seen.mostOpen = Math.max(seen.mostOpen, open.length);
    clock.advance(chunkMs);
    open.shift()();
  }
  await Promise.all(transfers);
  return seen;
}

test('a slow network gets one chunk at a time, and calls that wait for their turn see its progress', async () => {
  assert.deepEqual(await transfer(new Array(16).fill(4), 1_000), { mostOpen: 1, longestSilenceMs: 1_000 });
});

test('a fast network gets many chunks at once', async () => {
  assert.equal((await transfer([32, 32, 32], 1)).mostOpen, 32);
});

test('a network that was fast during the last transfer is not taken to be fast now', async () => {
  const clock = new ManualClock();
  const window = new ChunkWindow(clock);
  await transfer([32], 1, clock, window);
  assert.equal((await transfer([32], 1_000, clock, window)).mostOpen, 1);
});

test('a failure ends its transfer and leaves the window to others', async (t) => {
  const window = new ChunkWindow(new ManualClock());
  const call = { signal: new AbortController().signal, onProgress() {} };
  const refuse = t.mock.fn(() => Promise.reject(new Error('refused')));
  await assert.rejects(window.transfer(call, [1, 2, 3], chunkBytes, refuse), /refused/);
  assert.equal(refuse.mock.callCount(), 1);
  assert.deepEqual(await window.transfer(call, [1, 2], chunkBytes, async (chunk) => chunk), [1, 2]);
});
