import { useEffect, useState } from 'preact/hooks';
import type { QueueGroup } from '../../api/queues.ts';
import { brief } from '../../format.ts';
import { Chart } from '../charts/chart.tsx';

/** Enough for the 15 minutes of a chart. */
const maxSamples = 200;

interface Sample {
  readonly at: number;
  /** Undefined if the group could not be read, which leaves a gap in the lines. */
  readonly group: QueueGroup | undefined;
}

/** Charts of a group since its page was opened. No server keeps a history per group. */
export function QueueCharts({ group }: Pick<Sample, 'group'>) {
  const [samples, setSamples] = useState<readonly Sample[]>([]);
  useEffect(() => setSamples((before) => [...before, { group, at: Date.now() }].slice(-maxSamples)), [group]);
  if (samples.every((sample) => sample.group === undefined)) return null;
  const chartOf = (title: string, note: string, values: Record<string, (sample: QueueGroup) => number | null>) => {
    const lines = Object.entries(values).map(([name, value], i) => ({
      name,
      colour: `--line-${i + 1}`,
      values: samples.map((sample) => (sample.group === undefined ? null : value(sample.group))),
    }));
    return <Chart title={title} note={note} lines={lines} moments={samples.map(({ at }) => at)} format={brief} />;
  };
  return (
    <section class="card" aria-labelledby="history-title">
      <h2 id="history-title">Since this page was opened</h2>
      <div class="charts">
        {chartOf('Backlog', 'Jobs', { unsettled: ({ depth }) => depth, 'in flight': ({ inFlight }) => inFlight })}
        {chartOf('Attempts', 'Per minute', {
          done: ({ activity }) => activity?.doneLastMinute ?? null,
          failed: ({ activity }) => activity?.failedLastMinute ?? null,
        })}
        {chartOf('Failures', 'Jobs', { retrying: ({ retrying }) => retrying, dead: ({ deadLetters }) => deadLetters })}
      </div>
    </section>
  );
}
