import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mergeMetrics } from './merge-metrics.ts';

test('the workers have one series in common, however many labels it has', async () => {
  for (let count = 0; count <= 14; count++) {
    const labels = Object.fromEntries(Array.from({ length: count }, (_, i) => [`label${i}`, 'x']));
    const report = (value) => [{ name: 'a', help: 'a', type: 'gauge', aggregator: 'max', values: [{ labels, value }] }];
    const [merged] = await mergeMetrics([report(1), report(3), report(2)]);
    assert.deepEqual(merged.values, [{ labels, value: 3 }], `${count} labels`);
  }
});
