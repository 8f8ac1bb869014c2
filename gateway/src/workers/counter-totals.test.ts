import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Counter, Gauge, Histogram, Registry } from '@prometheus-io/client';
import { CounterTotals } from './counter-totals.ts';

/** The metrics of one worker. */
class FakeWorker {
  readonly registry = new Registry();
  readonly requests = new Counter({
    name: 'requests_total',
    help: 'r',
    labelNames: ['to'],
    registers: [this.registry],
  });
  readonly seconds = new Histogram({ name: 'seconds', help: 's', buckets: [1], registers: [this.registry] });
  readonly open = new Gauge({ name: 'open', help: 'o', registers: [this.registry] });
}

async function printed(totals: CounterTotals<FakeWorker>): Promise<string[]> {
  const text = await Registry.aggregate([totals.report()]).metrics();
  return text.split('\n').filter((line) => line !== '' && !line.startsWith('#'));
}

test('counters include workers that have ended, and series that restarted', async () => {
  const totals = new CounterTotals<FakeWorker>();
  const [first, second] = [new FakeWorker(), new FakeWorker()];
  const report = async (worker: FakeWorker): Promise<void> =>
    totals.add(worker, await worker.registry.getMetricsAsJSON());
  first.requests.inc({ to: 'a' }, 10);
  first.seconds.observe(0.5);
  first.open.set(3);
  second.requests.inc({ to: 'a' }, 5);
  for (const worker of [first, second, first]) await report(worker);
  const seconds = ['seconds_bucket{le="1"} 1', 'seconds_bucket{le="+Inf"} 1', 'seconds_sum 0.5', 'seconds_count 1'];
  assert.deepEqual(await printed(totals), ['requests_total{to="a"} 15', ...seconds]);

  totals.end(first);
  second.requests.inc({ to: 'a' }, 1);
  await report(second);
  assert.deepEqual(await printed(totals), ['requests_total{to="a"} 16', ...seconds]);

  second.requests.reset();
  second.requests.inc({ to: 'a' }, 2);
  await report(second);
  assert.deepEqual(await printed(totals), ['requests_total{to="a"} 18', ...seconds]);
});

test('series that workers remove are forgotten', async () => {
  const totals = new CounterTotals<FakeWorker>();
  const worker = new FakeWorker();
  worker.requests.inc({ to: 'gone' });
  totals.add(worker, await worker.registry.getMetricsAsJSON());
  worker.requests.remove({ to: 'gone' });
  totals.add(worker, await worker.registry.getMetricsAsJSON());
  assert.ok(!(await printed(totals)).join().includes('gone'));
});
