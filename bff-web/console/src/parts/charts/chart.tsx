import { useEffect, useRef, useState } from 'preact/hooks';
import uPlot from 'uplot';
import { orDash, time } from '../../format.ts';

export interface Line {
  /** Empty if the chart has only one line. */
  readonly name: string;
  /** Name of a custom property in the style sheet, such as `--line-1`. */
  readonly colour: string;
  /** One value per moment; null if unknown. */
  readonly values: readonly (number | null)[];
}

interface ChartProps {
  readonly title: string;
  /** Second line, below the title. */
  readonly note: string;
  /** Ends of the intervals, in milliseconds since 1970. */
  readonly moments: readonly number[];
  readonly lines: readonly Line[];
  readonly format: (value: number) => string;
}

const heightPx = 170;
/** The time axis grows with the samples of a young cluster, from this length to 15 minutes. */
const shortestSeconds = 3 * 60;
const longestSeconds = 15 * 60;

/** A line chart of the last 15 minutes, with the newest values below the title, or the values at the pointer. */
export function Chart({ title, note, moments, lines, format }: ChartProps) {
  const place = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot | undefined>(undefined);
  const [pointed, setPointed] = useState<number | undefined>();
  const data = dataOf(moments, lines);
  // The plot is recreated when the colours change, and then needs the newest data.
  const newest = useRef(data);
  newest.current = data;
  const names = lines.map(({ name }) => name).join('\n');
  useEffect(() => {
    const box = place.current;
    if (box === null) return;
    const hooks = { setCursor: [({ cursor }: uPlot) => setPointed(cursor.idx ?? undefined)] };
    const draw = (): void => {
      plot.current?.destroy();
      plot.current = new uPlot({ ...optionsFor(box, lines, format), hooks }, newest.current, box);
    };
    draw();
    const scheme = matchMedia('(prefers-color-scheme: dark)');
    scheme.addEventListener('change', draw);
    const size = new ResizeObserver(() => plot.current?.setSize({ width: box.clientWidth, height: heightPx }));
    size.observe(box);
    return () => {
      scheme.removeEventListener('change', draw);
      size.disconnect();
      plot.current?.destroy();
      plot.current = undefined;
    };
  }, [names]);
  useEffect(() => plot.current?.setData(data), [moments, lines]);
  const pointedMs = pointed === undefined ? undefined : moments[pointed];
  const words = lines
    .map(({ name, values }) => {
      const value = values.at(-1) ?? null;
      return `${name} ${value === null ? 'unknown' : format(value)}`.trim();
    })
    .join(', ');
  return (
    <figure class="chart">
      <figcaption>
        <h3>{title}</h3>
        <p class="note">{note}</p>
        <p class="latest">
          {lines.map(({ name, colour, values }) => (
            <span key={name}>
              <i data-colour={colour} aria-hidden="true" />
              {name !== '' && `${name} `}
              <b>{orDash(values.at(pointed ?? -1), format)}</b>
            </span>
          ))}
          {pointedMs !== undefined && <span>at {time(pointedMs)}</span>}
        </p>
      </figcaption>
      <div ref={place} class="plot" role="img" aria-label={`${title}, last 15 minutes. Now: ${words}.`} />
    </figure>
  );
}

function dataOf(moments: readonly number[], lines: readonly Line[]): uPlot.AlignedData {
  return [moments.map((ms) => ms / 1_000), ...lines.map(({ values }) => [...values])];
}

function optionsFor(box: HTMLElement, lines: readonly Line[], format: (value: number) => string): uPlot.Options {
  const colour = (name: string): string => getComputedStyle(box).getPropertyValue(name).trim();
  const axis = {
    stroke: colour('--faint-ink'),
    font: '12px system-ui, sans-serif',
    grid: { stroke: colour('--line'), width: 1 },
    ticks: { show: false },
  };
  return {
    width: box.clientWidth,
    height: heightPx,
    // Leaves space on the right for half of the last time label.
    padding: [8, 16, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false, y: false }, points: { size: 6 } },
    scales: {
      x: { range: ({ data }) => timeRange(data[0][0]) },
      // Starts at zero, so that heights can be compared.
      y: { range: (_plot, _min, max) => [0, max > 0 ? max * 1.15 : 1] },
    },
    axes: [
      { ...axis, space: 56, size: 26, incrs: [60, 120, 180, 300], values: (_plot, splits) => splits.map(clock) },
      { ...axis, size: 68, space: 32, values: (_plot, splits) => splits.map(format) },
    ],
    series: [
      {},
      ...lines.map(({ name, colour: stroke }, index) => ({
        label: name,
        stroke: colour(stroke),
        width: 1.5,
        spanGaps: false,
        // A single value between two unknown values has no line, so it is drawn as a point.
        points: { show: true, size: 4, filter: (shown: uPlot, at: number) => lonely(shown.data[at] ?? []) },
        ...(lines.length === 1 && index === 0 ? { fill: colour(`${stroke}-fill`) } : {}),
      })),
    ],
  };
}

/** Returns the ends of the time axis, in seconds since 1970. */
function timeRange(firstSample: number | undefined): [number, number] {
  const now = Date.now() / 1_000;
  return [Math.max(now - longestSeconds, Math.min(firstSample ?? now, now - shortestSeconds)), now];
}

function lonely(values: ArrayLike<number | null | undefined>): number[] {
  const isKnown = (at: number): boolean => values[at] !== null && values[at] !== undefined;
  return Array.from(values).flatMap((_value, at) => (isKnown(at) && !isKnown(at - 1) && !isKnown(at + 1) ? [at] : []));
}

function clock(seconds: number): string {
  return new Date(seconds * 1_000).toLocaleTimeString('en-GB', { hour: '2-digit', minute: '2-digit' });
}
