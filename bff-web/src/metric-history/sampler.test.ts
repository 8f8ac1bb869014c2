import assert from 'node:assert/strict';
import { it } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { FigureRing } from './figures.ts';
import { GatewayMetrics } from './gateway-metrics.ts';
import { Sampler } from './sampler.ts';

it('samples once a minute, and every 5 s for a minute after the samples were read', async (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const clock = new ManualClock(0);
  const ring = new FigureRing();
  const cluster = { nodeNames: () => [], members: () => Promise.reject(new Error('no node responds')) };
  const sampler = new Sampler({ cluster, gateways: new GatewayMetrics(() => [], clock), clock, ring });
  const pass = async (seconds: number) => {
    for (let second = 0; second < seconds; second++) {
      await nextTurn();
      clock.advance(1_000);
      t.mock.timers.tick(1_000);
    }
    await nextTurn();
  };
  const secondsAfter = (second: number) => ring.since(second * 1_000).map(({ atMs }) => atMs / 1_000);
  await pass(130);
  assert.deepEqual(secondsAfter(0), [1, 61, 121]);
  await pass(130);
  assert.deepEqual(secondsAfter(121), [131, 136, 141, 146, 151, 156, 161, 166, 171, 176, 181, 186, 246]);
  await pass(900);
  assert.equal(secondsAfter(0)[0], 261, 'samples are kept for 15 minutes');
  await sampler.stop();
});

it('shows the nodes that respond, and leaves out the others', async (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const clock = new ManualClock(0);
  const ring = new FigureRing();
  const cluster = {
    nodeNames: () => ['up', 'down'],
    members: () => Promise.reject(new Error('no node responds')),
    metrics: async (node) =>
      node === 'up' ? `grapevine_messages ${clock.wallMs() / 100}\n` : Promise.reject(new Error('no response')),
  };
  const sampler = new Sampler({ cluster, gateways: new GatewayMetrics(() => [], clock), clock, ring });
  await nextTurn();
  clock.advance(1_000);
  t.mock.timers.tick(1_000);
  await nextTurn();
  await sampler.stop();
  const [{ nodes, publishedPerSecond }] = ring.since(0);
  assert.deepEqual([nodes.map(({ name }) => name), publishedPerSecond], [['up'], 10]);
});
