import { Cron } from 'croner';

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

/**
 * Returns the first time after `afterMs`, in milliseconds since 1970; infinite if there is none. Throws if it cannot be
 * read. When the clocks change, times of day without `*` or a step come once: a skipped one at the end of the gap.
 * Others follow the clock.
 */
export function nextRunMs({ cron, timezone }: Repetition, afterMs: number): number {
  const schedule = new Cron(withoutWrapping(cron), { timezone, fixedTimeRule: 'no-wildcard', sloppyRanges: true });
  return schedule.nextRun(new Date(afterMs))?.getTime() ?? Number.POSITIVE_INFINITY;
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

/** Replaces ranges that wrap around, such as `22-2` and `fri-mon`, with lists. The library refuses them. */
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
  return field.replace(ranges, (range, start: string, end: string, step = '1') => {
    const [from, to] = [numberOf(start.toLowerCase()), numberOf(end.toLowerCase())];
    if (!(first <= to && to < from && from <= last)) return range;
    const values: number[] = [];
    for (let value = from; value <= to + length; value += Number(step)) values.push(first + ((value - first) % length));
    return values.join(',');
  });
}
