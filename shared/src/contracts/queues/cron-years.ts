/**
 * The library searches for a run day by day, through 400 years, or 8,000 if the expression names years. That can take a
 * minute, so the library gets only the years in which a run can be found.
 */
import { CronDate, type CronPattern } from 'croner';

/**
 * The number of matching years that the library gets. Around New Year, the first two years may have no run left. The
 * other four are a margin for years whose only runs fall into the hour that clocks skip in spring.
 */
const searchedYears = 6;
/** A year can begin with any weekday, and may be a leap year. */
const kindsOfYears = 14;
const dayMs = 86_400_000;

/**
 * Returns the first few years with a day that matches, from the earliest year in which `afterMs` lies in any time zone.
 */
export function yearsWithRuns(pattern: CronPattern, afterMs: number): number[] {
  // Which days match depends only on the length of a month and its first weekday.
  const months = new Map<string, boolean>();
  const years = new Map<string, boolean>();
  const monthMatches = (year: number, month: number): boolean =>
    months.getOrInsertComputed(kindOf(year, month), () => hasMatchingDay(pattern, year, month));
  const found: number[] = [];
  let year = pattern.year.indexOf(1, new Date(afterMs - dayMs).getUTCFullYear());
  for (; year !== -1 && found.length < searchedYears; year = pattern.year.indexOf(1, year + 1)) {
    const matches = (): boolean => pattern.month.some((isListed, month) => isListed && monthMatches(year, month));
    // February's length and first weekday identify the calendar of the whole year, so they serve as the cache key.
    if (years.getOrInsertComputed(kindOf(year, 1), matches)) found.push(year);
    if (years.size === kindsOfYears && found.length === 0) break;
  }
  return found;
}

function kindOf(year: number, month: number): string {
  const last = lastDay(year, month);
  return `${last.getUTCDate()} ${last.getUTCDay()}`;
}

function lastDay(year: number, month: number): Date {
  return new Date(Date.UTC(year, month + 1, 0));
}

function hasMatchingDay(pattern: CronPattern, year: number, month: number): boolean {
  const time = [pattern.hour, pattern.minute, pattern.second].map((values) => values.indexOf(1));
  for (let day = lastDay(year, month).getUTCDate(); day > 0; day--) {
    if (new CronDate(new Date(Date.UTC(year, month, day, ...time)), 0).match(pattern, {})) return true;
  }
  return false;
}
