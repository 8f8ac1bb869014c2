import { monitorEventLoopDelay } from 'node:perf_hooks';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { Gauge, type Registry } from '@prometheus-io/client';
import { exposeGauge } from './scraped-metrics.ts';

interface Statistic {
  readonly help: string;
  /** How the values of several workers are combined. */
  readonly aggregator: 'min' | 'max' | 'average';
  /** Returns nanoseconds. */
  readonly of: (delays: ReturnType<typeof monitorEventLoopDelay>) => number;
}

const statistics: Readonly<Record<string, Statistic>> = {
  min: { help: 'The minimum recorded event loop delay.', aggregator: 'min', of: ({ min }) => min },
  max: { help: 'The maximum recorded event loop delay.', aggregator: 'max', of: ({ max }) => max },
  mean: { help: 'The mean of the recorded event loop delays.', aggregator: 'average', of: ({ mean }) => mean },
  stddev: {
    help: 'The standard deviation of the recorded event loop delays.',
    aggregator: 'average',
    of: ({ stddev }) => stddev,
  },
  ...Object.fromEntries([50, 90, 99].map((percentile) => [`p${percentile}`, percentileStatistic(percentile)])),
};

function percentileStatistic(percentile: number): Statistic {
  return {
    help: `The ${percentile}th percentile of the recorded event loop delays.`,
    aggregator: 'average',
    of: (delays) => delays.percentile(percentile),
  };
}

const longestTimerMs = 2 ** 31 - 1;

/**
 * Options for `collectDefaultMetrics`. Its two measurements of the event loop would wake up an idle process 110 times
 * per second, so these options set the longest possible interval for the timers of these measurements.
 */
export const withoutLoopTimers = {
  eventLoopMonitoringPrecision: longestTimerMs,
  eventLoopUtilizationTimeout: longestTimerMs,
};

/**
 * Replaces the default metrics of the event loop's lag by metrics with the same names, measured whenever the event loop
 * runs anyway. Removes the metrics of its utilization, which stay empty without their timer.
 */
export function exposeEventLoopLag(registry: Registry): void {
  registry.removeSingleMetric('nodejs_eventloop_utilization_summary');
  registry.removeSingleMetric('nodejs_eventloop_utilization_histogram');
  const delays = monitorEventLoopDelay({ samplePerIteration: true });
  delays.enable();
  for (const [statistic, { help, aggregator, of }] of Object.entries(statistics)) {
    const name = `nodejs_eventloop_lag_${statistic}_seconds`;
    registry.removeSingleMetric(name);
    // An empty histogram has a minimum of 2^63 and no mean.
    const seconds = (): number => (delays.count === 0 ? 0 : of(delays) / 1e9);
    exposeGauge(registry, { name, help, aggregator, samples: () => [[{}, seconds()]] });
  }
  // Registered last, so that the other metrics are read before the measurement starts again.
  const name = 'nodejs_eventloop_lag_seconds';
  registry.removeSingleMetric(name);
  new Gauge({
    name,
    help: 'Lag of event loop in seconds.',
    aggregator: 'average',
    registers: [registry],
    async collect() {
      delays.reset();
      const startedMs = performance.now();
      await nextTurn();
      this.set((performance.now() - startedMs) / 1_000);
    },
  });
}
