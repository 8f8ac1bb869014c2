import assert from 'node:assert/strict';
import { test } from 'node:test';
import { liveBytes } from './soak/heap-watch.ts';
import { MixedTraffic } from './soak/mixed-traffic.ts';

const requestsPerRound = 2_500;
/**
 * A leak of one kilobyte per request is two and a half times as much. The memory in use varies by half of this anyway.
 */
const allowedGrowthBytes = 1024 * 1024;
/** Compilers and pools allocate late, but only once; a leak grows in each round. */
const mostRounds = 4;

test('the gateway’s memory does not grow with requests, callers or addresses', async () => {
  const traffic = await MixedTraffic.start();
  await traffic.send(requestsPerRound);
  const growths: number[] = [];
  let before = liveBytes();
  while (growths.length < mostRounds && !growths.some((growth) => growth < allowedGrowthBytes)) {
    await traffic.send(requestsPerRound);
    const now = liveBytes();
    growths.push(now - before);
    before = now;
  }
  await traffic.stop();
  assert.ok(
    growths.some((growth) => growth < allowedGrowthBytes),
    `${growths.join(', ')} bytes more after ${requestsPerRound} requests each`,
  );
});
