import { type Figures, type NodeUsage, usageIn } from '../../api/figures.ts';
import { bytes } from '../../format.ts';
import { Chart } from './chart.tsx';

const charts: readonly { title: string; note: string; field: keyof Omit<NodeUsage, 'name'> }[] = [
  { title: 'Memory', note: 'Resident, with the pages of the database that were read', field: 'memoryBytes' },
  { title: 'Database', note: 'Pages that contain data', field: 'databaseBytes' },
  { title: 'Free disk space', note: 'In the file system of the data directory', field: 'diskFreeBytes' },
];

/** Charts of the memory and disk of one node. */
export function NodeCharts({ name, figures }: { readonly name: string; readonly figures: readonly Figures[] }) {
  const moments = figures.map(({ at }) => at);
  const usage = figures.map((sample) => usageIn(sample, name));
  return (
    <div class="charts">
      {charts.map(({ field, ...texts }) => (
        <Chart
          key={field}
          {...texts}
          moments={moments}
          format={bytes}
          lines={[{ name: '', colour: '--line-1', values: usage.map((one) => one?.[field] ?? null) }]}
        />
      ))}
    </div>
  );
}
