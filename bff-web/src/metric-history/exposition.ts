/** One series of a scrape. */
export interface Series {
  readonly labels: Readonly<Record<string, string>>;
  readonly value: number;
}

/** The metrics of one process, by the name of a node or the URL of a gateway. */
export interface ProcessScrape {
  readonly process: string;
  readonly exposed: Exposition;
}

/** Two scrapes of one process. */
export interface ScrapePair {
  readonly earlier: Exposition;
  readonly later: Exposition;
}

/** Returns the processes that responded to both scrapes. */
export function pairsOf(before: readonly ProcessScrape[], now: readonly ProcessScrape[]): ScrapePair[] {
  return now.flatMap(({ process, exposed }) => {
    const earlier = before.find((scrape) => scrape.process === process)?.exposed;
    return earlier === undefined ? [] : [{ earlier, later: exposed }];
  });
}

/** A histogram as Prometheus exposes it: cumulative counts by upper bound. */
export type Buckets = ReadonlyMap<number, number>;

const linePattern = /^([a-zA-Z_:][\w:]*)(?:\{(.*)\})? (\S+)$/;
const labelPattern = /(\w+)="((?:[^"\\]|\\.)*)"/g;

/** Parsed metrics of a process, in the Prometheus text format 0.0.4. Other lines are ignored. */
export class Exposition {
  readonly #series = new Map<string, Series[]>();

  /** With `cell`, the series of other cells are ignored. */
  constructor(text: string, cell?: string) {
    for (const line of text.split('\n')) {
      const [, name, labels = '', value] = linePattern.exec(line) ?? [];
      if (name === undefined) continue;
      const found = { labels: labelsOf(labels), value: Number(value) };
      if (cell !== undefined && (found.labels['cell'] ?? cell) !== cell) continue;
      this.#series.getOrInsert(name, []).push(found);
    }
  }

  series(name: string): readonly Series[] {
    return this.#series.get(name) ?? [];
  }

  /** Returns the sum of all series with this name; 0 if there are none. */
  sum(name: string, label?: string, value?: string): number {
    const counted = this.series(name).filter(({ labels }) => label === undefined || labels[label] === value);
    return counted.reduce((total, one) => total + one.value, 0);
  }

  /** Returns the sum of all `wanted` series of a histogram. */
  buckets(name: string, wanted: (labels: Series['labels']) => boolean = () => true): Buckets {
    const counts = new Map<number, number>();
    for (const { labels, value } of this.series(`${name}_bucket`)) {
      if (!wanted(labels)) continue;
      const bound = labels['le'] === '+Inf' ? Number.POSITIVE_INFINITY : Number(labels['le']);
      counts.set(bound, (counts.get(bound) ?? 0) + value);
    }
    return counts;
  }
}

function labelsOf(text: string): Record<string, string> {
  return Object.fromEntries([...text.matchAll(labelPattern)].map(([, name, value]) => [name, value]));
}

/**
 * Returns the increase of a counter. A smaller value means that the process has restarted and the counter began at 0.
 */
export function growth(before: number, now: number): number {
  return now >= before ? now - before : now;
}

/** Like `growth`. One smaller count shows a restart, after which all buckets began at 0. */
export function bucketGrowth(before: Buckets, now: Buckets): Buckets {
  const grown = new Map([...now].map(([bound, count]) => [bound, count - (before.get(bound) ?? 0)]));
  return grown.values().some((count) => count < 0) ? now : grown;
}

/** Returns the sum of two histograms. */
export function joinBuckets(one: Buckets, other: Buckets): Buckets {
  const bounds = new Set([...one.keys(), ...other.keys()]);
  return new Map([...bounds].map((bound) => [bound, (one.get(bound) ?? 0) + (other.get(bound) ?? 0)]));
}

/**
 * Returns the quantile `q`, assuming that observations are distributed evenly within their bucket; `null` if there are
 * none. Observations above all bounds are treated as the last bound.
 */
export function quantile(buckets: Buckets, q: number): number | null {
  const sorted = [...buckets].sort(([a], [b]) => a - b);
  const rank = q * (sorted.at(-1)?.[1] ?? 0);
  if (rank === 0) return null;
  let lower = 0;
  let below = 0;
  for (const [bound, count] of sorted) {
    if (count >= rank) {
      return bound === Number.POSITIVE_INFINITY ? lower : lower + ((bound - lower) * (rank - below)) / (count - below);
    }
    [lower, below] = [bound, count];
  }
  return lower;
}
