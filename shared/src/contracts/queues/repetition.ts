import { Cron, CronPattern } from 'croner';
import { yearsWithRuns } from './cron-years.ts';

/** When a job repeats. */
export interface Repetition {
  /** A cron expression with five fields, or six beginning with seconds. */
  readonly cron: string;
  /** A name such as `Europe/Berlin`. */
  readonly timezone: string;
  /**
   * The same for all messages that replace each other, whose runs must not overlap. Absent for a message without a key.
   */
  readonly series?: string;
}

const syntax = { fixedTimeRule: 'no-wildcard', sloppyRanges: true } as const;

/**
 * Returns the first time after `afterMs`, in milliseconds since 1970; infinite if there is none. Throws if the
 * expression is invalid. When the clocks change, a fixed time of day (without `*` or a step) runs exactly once: if the
 * clocks skip that time, the job runs at the end of the skipped hour. Other expressions follow the clock.
 */
export function nextRunMs({ cron, timezone }: Repetition, afterMs: number): number {
  const pattern = new CronPattern(withoutWrapping(cron), undefined, syntax);
  const years = yearsWithRuns(pattern, afterMs);
  if (years.length === 0) return Number.POSITIVE_INFINITY;
  const fields = pattern.pattern.trim().split(/\s+/);
  const [seconds = '0', ...others] = fields.length === 5 ? ['0', ...fields] : fields.slice(0, 6);
  const search = (second: string, fromMs: number): number => {
    // The library keeps a formatter for each spelling of a zone, for ever.
    const options = { ...syntax, timezone: timezone.toLowerCase() };
    const schedule = new Cron([second, ...others, years.join(',')].join(' '), options);
    return schedule.nextRun(new Date(fromMs))?.getTime() ?? Number.POSITIVE_INFINITY;
  };
  if (pattern.isFixedTime) return search(seconds, afterMs);
  // The library tries each time in an hour that the clocks skip, so the library gets only whole minutes, and the second
  // is added here. The minutes are written as the step `0/60`, so that they still follow the clock.
  const minuteMs = Math.floor(afterMs / 60_000) * 60_000;
  const laterSecond = pattern.second.indexOf(1, Math.floor((afterMs - minuteMs) / 1_000) + 1);
  const foundMs = search('0/60', laterSecond === -1 ? minuteMs : minuteMs - 1_000);
  return foundMs + 1_000 * (foundMs === minuteMs ? laterSecond : pattern.second.indexOf(1));
}

/** The values of a field. */
interface Cycle {
  readonly first: number;
  readonly length: number;
  /** The highest value that can be written. Sunday is both 0 and 7. */
  readonly last: number;
  readonly names?: readonly string[];
}

/** From seconds to weekdays. */
const cycles: readonly Cycle[] = [
  { first: 0, length: 60, last: 59 },
  { first: 0, length: 60, last: 59 },
  { first: 0, length: 24, last: 23 },
  { first: 1, length: 31, last: 31 },
  { first: 1, length: 12, last: 12, names: 'jan feb mar apr may jun jul aug sep oct nov dec'.split(' ') },
  { first: 0, length: 7, last: 7, names: 'sun mon tue wed thu fri sat'.split(' ') },
];

/** Replaces ranges that wrap around, such as `22-2` and `fri-mon`, with lists. The library refuses such ranges. */
function withoutWrapping(cron: string): string {
  const fields = cron.split(/\s+/);
  const skipped = fields.length === 5 ? 1 : 0;
  return fields.map((field, i) => unwrapField(field, cycles[skipped + i])).join(' ');
}

/** Leaves invalid ranges as they are, so that the library reports them. */
function unwrapField(field: string, cycle: Cycle | undefined): string {
  if (cycle === undefined) return field;
  const { first, length, last, names = [] } = cycle;
  const numberOf = (text: string): number => (names.includes(text) ? first + names.indexOf(text) : Number(text));
  const ranges = /(?<=^|[,+])(\d+|[a-z]+)-(\d+|[a-z]+)(?:\/([1-9]\d*))?(?=,|$)/gi;
  const list = field.replace(ranges, (range, start: string, end: string, step = '1') => {
    const from = numberOf(start.toLowerCase());
    const to = numberOf(end.toLowerCase());
    if (!(first <= to && to < from && from <= last)) return range;
    const values: number[] = [];
    for (let value = from; value <= to + length; value += Number(step)) values.push(first + ((value - first) % length));
    return values.join(',');
  });
  return [...new Set(list.split(','))].join(',');
}
