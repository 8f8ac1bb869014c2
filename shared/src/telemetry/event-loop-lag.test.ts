import assert from 'node:assert/strict';
import { syncBuiltinESMExports } from 'node:module';
import perfHooks from 'node:perf_hooks';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { createMetrics } from './metrics.ts';

const blockedMs = 50;

/** Returns the values of all metrics of the event loop in milliseconds, by the variable part of their names. */
async function lagOf(registry) {
  const text = await registry.metrics();
  const lines = text.matchAll(/^nodejs_eventloop_lag_(?:(\w+)_)?seconds\{.*\} (\S+)$/gm);
  return Object.fromEntries([...lines].map(([, name = 'now', seconds]) => [name, Number(seconds) * 1_000]));
}

test('a blocked event loop is visible in the metrics', async () => {
  const registry = createMetrics('test', 'blocked');
  await nextTurn();
  const startedMs = performance.now();
  while (performance.now() - startedMs < blockedMs);
  await nextTurn();
  const blocked = await lagOf(registry);
  assert.deepEqual(Object.keys(blocked).sort(), ['max', 'mean', 'min', 'now', 'p50', 'p90', 'p99', 'stddev']);
  assert.ok(blocked.max >= blockedMs, `max is ${blocked.max} ms`);
});

test('measuring does not wake up an idle process', (t) => {
  const monitor = t.mock.method(perfHooks, 'monitorEventLoopDelay');
  const interval = t.mock.method(globalThis, 'setInterval');
  syncBuiltinESMExports();
  createMetrics('test', 'idle');
  t.mock.restoreAll();
  syncBuiltinESMExports();
  for (const call of interval.mock.calls) {
    const [, everyMs] = call.arguments;
    assert.equal(everyMs, 2 ** 31 - 1, 'only a timer with the longest possible interval may exist');
  }
  assert.equal(monitor.mock.callCount(), 2, 'one monitor of the Prometheus client, and ours');
  for (const call of monitor.mock.calls) {
    // Unless it samples in each iteration, a monitor has a timer that runs every `resolution` milliseconds.
    const { samplePerIteration = false, resolution = 10 } = call.arguments[0] ?? {};
    assert.ok(samplePerIteration || resolution > 3_600_000, `a timer runs every ${resolution} ms`);
  }
});

test('metrics that need a timer are absent instead of empty', async () => {
  assert.doesNotMatch(await createMetrics('test', 'absent').metrics(), /nodejs_eventloop_utilization/);
});

test('a scrape right after another one has plausible values', async () => {
  const registry = createMetrics('test', 'scraped');
  const [, { min, mean, max, stddev }] = await Promise.all([lagOf(registry), lagOf(registry)]);
  assert.ok(min <= mean && mean <= max && stddev >= 0, JSON.stringify({ min, mean, max, stddev }));
});
