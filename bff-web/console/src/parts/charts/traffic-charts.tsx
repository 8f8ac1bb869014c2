import type { Figures } from '../../api/figures.ts';
import { brief } from '../../format.ts';
import { Chart } from './chart.tsx';

/** Charts of the application's messages and jobs. */
export function TrafficCharts({ figures }: { readonly figures: readonly Figures[] }) {
  const moments = figures.map(({ at }) => at);
  return (
    <div class="charts">
      <Chart
        title="Published"
        note="Messages per second"
        moments={moments}
        format={brief}
        lines={[{ name: '', colour: '--line-1', values: figures.map((one) => one.publishedPerSecond) }]}
      />
      <Chart
        title="Attempts of jobs"
        note="Per second, all queues"
        moments={moments}
        format={brief}
        lines={[
          { name: 'started', colour: '--line-1', values: figures.map((one) => one.deliveredJobsPerSecond) },
          { name: 'failed', colour: '--line-error', values: figures.map((one) => one.failedJobsPerSecond) },
        ]}
      />
      <Chart
        title="Unsettled jobs"
        note="All queues, counted every 10 s"
        moments={moments}
        format={brief}
        lines={[{ name: '', colour: '--line-1', values: figures.map((one) => one.unsettledJobs) }]}
      />
    </div>
  );
}
