import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Registry } from '@prometheus-io/client';
import { exposeCounter, exposeGauge } from './scraped-metrics.ts';

test('a metric without labels has no value while it has no sample', async () => {
  for (const expose of [exposeGauge, exposeCounter]) {
    const registry = new Registry();
    const scrapes = [[], [[{}, 0]], [[{}, 7]], []];
    expose(registry, { name: 'room', help: 'Room.', samples: () => scrapes.shift() });
    for (const expected of [undefined, '0', '7', undefined]) {
      assert.equal(/^room (.*)$/m.exec(await registry.metrics())?.[1], expected);
    }
  }
});
