import { escapeHtml } from './html-page.ts';

/** One series over time, drawn as a line or as dots. */
export interface TimeSeries {
  readonly name: string;
  /** A colour of the page's style, such as `var(--NAME)`. */
  readonly colour: string;
  readonly drawnAs: 'line' | 'dots';
  /** Seconds and the value at that time; undefined leaves a gap in the line. */
  readonly points: readonly { readonly x: number; readonly y: number | undefined }[];
}

/** A highlighted period, such as a fault. */
export interface Band {
  readonly from: number;
  readonly to: number;
  readonly label: string;
}

export interface TimePlot {
  readonly title: string;
  readonly unit: string;
  readonly isLogarithmic: boolean;
  readonly series: readonly TimeSeries[];
}

/** In pixels. Horizontal positions are percentages, so that a plot fits any screen while its text keeps its size. */
const height = 210;
const margin = { top: 10, bottom: 24 } as const;
const usualTicks = 4;

/** A figure of values over `seconds`, with highlighted periods. Its colours come from the page around it. */
export function timePlot(
  { title, unit, isLogarithmic, series }: TimePlot,
  seconds: number,
  bands: readonly Band[],
): string {
  const values = series.flatMap(({ points }) => points.flatMap(({ y }) => y ?? []));
  const ticks = isLogarithmic ? decades(values) : steps(Math.max(1, ...values));
  const scale = isLogarithmic ? Math.log10 : (value: number): number => value;
  const least = ticks[0] ?? 0;
  const most = ticks.at(-1) ?? 1;
  const x = (at: number): number => round((100 * Math.min(at, seconds)) / seconds);
  const y = (value: number): number => {
    const share = (scale(Math.max(value, least)) - scale(least)) / (scale(most) - scale(least));
    return round(height - margin.bottom - share * (height - margin.top - margin.bottom));
  };
  const times = steps(seconds).filter((at) => at <= seconds);
  const key = series.map(({ name, colour }) => `<span style="color:${colour}">■ ${escapeHtml(name)}</span>`);
  return [
    `<figure><figcaption><strong>${escapeHtml(title)}</strong> ${key.join(' ')}</figcaption>`,
    `<svg height="${height}" role="img" aria-label="${escapeHtml(title)}">`,
    ...bands.map((band) => drawBand(band, x)),
    ...ticks.map((tick) => `<line x2="100%" y1="${y(tick)}" y2="${y(tick)}"/>`),
    ...ticks.map((tick) => text('-8', y(tick) + 4, `${tick.toLocaleString('en-US')}${unit}`, 'end')),
    ...times.map((at) => text(`${x(at)}%`, height - 6, `${at} s`, 'middle')),
    ...series.map((one) => draw(one, x, y)),
    '</svg></figure>',
  ].join('\n');
}

/** A band cuts off a label that does not fit; its title has the same text. */
function drawBand({ from, to, label }: Band, x: (at: number) => number): string {
  // The minimum width keeps very short faults visible.
  const size = `width="${round(Math.max(0.3, x(to) - x(from)))}%" height="${height - margin.top - margin.bottom}"`;
  const area = `<rect width="100%" height="100%"><title>${escapeHtml(label)}</title></rect>`;
  return `<svg class="band" x="${x(from)}%" y="${margin.top}" ${size}>${area}${text('3', 12, label, 'start')}</svg>`;
}

function draw(
  { colour, drawnAs, points }: TimeSeries,
  x: (at: number) => number,
  y: (value: number) => number,
): string {
  const dot = (place: Coordinates): string =>
    `<circle cx="${x(place.x)}%" cy="${y(place.y)}" r="2.5" style="fill:${colour}"/>`;
  const drawLine = (places: readonly Coordinates[]): string =>
    `<svg viewBox="0 0 100 ${height}" preserveAspectRatio="none"><polyline points="${places.map((place) => `${x(place.x)},${y(place.y)}`).join(' ')}" style="stroke:${colour}"/></svg>`;
  return segments(points)
    .map((places) => (drawnAs === 'dots' || places.length === 1 ? places.map(dot).join('') : drawLine(places)))
    .join('');
}

interface Coordinates {
  readonly x: number;
  readonly y: number;
}

/** Splits points into runs without gaps. */
function segments(points: TimeSeries['points']): Coordinates[][] {
  const runs: Coordinates[][] = [[]];
  for (const { x, y } of points) {
    if (y === undefined) runs.push([]);
    else runs.at(-1)?.push({ x, y });
  }
  return runs.filter(({ length }) => length > 0);
}

/** Powers of ten that enclose all positive values. */
function decades(values: readonly number[]): number[] {
  const positive = values.filter((value) => value > 0);
  const first = Math.floor(Math.log10(Math.min(1, ...positive)));
  const last = Math.max(first + 1, Math.ceil(Math.log10(Math.max(1, ...positive))));
  return Array.from({ length: last - first + 1 }, (_, i) => 10 ** (first + i));
}

/** Round numbers from 0 to `most` or slightly above. */
function steps(most: number): number[] {
  const rough = most / usualTicks;
  const power = 10 ** Math.floor(Math.log10(rough));
  const step = ([1, 2, 5].find((factor) => factor * power >= rough) ?? 10) * power;
  return Array.from({ length: Math.ceil(most / step) + 1 }, (_, i) => Math.round(i * step * 1_000) / 1_000);
}

function text(x: string, y: number, content: string, anchor: string): string {
  return `<text x="${x}" y="${round(y)}" text-anchor="${anchor}">${escapeHtml(content)}</text>`;
}

function round(place: number): number {
  return Math.round(place * 100) / 100;
}
