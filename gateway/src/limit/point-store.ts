import { longPeriods, type Rate } from '@grapevine/shared/contracts/edge/rate.ts';
import { LRUCache } from 'lru-cache';
import { type RateLimiterAbstract, RateLimiterMemory, RateLimiterRes } from 'rate-limiter-flexible';

/** The result of taking points. */
export interface PointsTaken {
  /** How many of the requested points were available. */
  readonly granted: number;
  /** Points left in the current second, or in `period`. */
  readonly remaining: number;
  /** The longer period that has the fewest points left, such as `minute`; undefined if that is the second. */
  readonly period?: string | undefined;
  /** Milliseconds until `remaining` is reset; if points were missing, until a retry can succeed. */
  readonly msBeforeNext: number;
}

/** Counts the points of a rate for all processes that share the store. */
export interface PointStore {
  /**
   * Takes up to `points` points for `key`, from the current second and then from the burst. Also takes up to `spare`
   * additional points, from the current second alone. A rate with longer periods grants no spare points. The promise
   * rejects only when the store fails.
   */
  take(key: string, points: number, spare: number): Promise<PointsTaken>;
}

/** Opens the store of the rate called `name`, for at most `maxKeys` keys. */
export type OpenPointStore = (name: string, rate: Rate, maxKeys: number) => PointStore;

/** Where points are counted now. `insurance` is this gateway's memory while Redis is unavailable. */
export type CountedIn = 'memory' | 'redis' | 'insurance';

/** The stores of all rates. */
export interface PointSource {
  readonly open: OpenPointStore;
  readonly countedIn: CountedIn;
  stop(): void;
}

/** The burst recovers at `perSecond` divided by this number, which keeps the sustained rate near `perSecond`. */
const burstRecovery = 10;
/**
 * The longest window in which a burst recovers: 23 days, which is about the longest time of one timer in Node.
 */
const maxWindowSeconds = 2_000_000;

/** Options of the library's limiters: `points` per `duration` in seconds. */
interface Window {
  readonly name: string;
  readonly points: number;
  readonly duration: number;
}

/** Returns the windows of a rate, shortest first. `stock` is the burst beyond `perSecond`. */
export function windowsOf(rate: Rate): readonly Window[] {
  const { perSecond = 0, burst = perSecond } = rate;
  const stockSeconds = Math.min(maxWindowSeconds, Math.ceil((burstRecovery * (burst - perSecond)) / perSecond));
  return [
    { name: 'second', points: perSecond, duration: 1 },
    { name: 'stock', points: burst - perSecond, duration: stockSeconds },
    ...longPeriods.map(({ option, name, seconds }) => ({ name, points: rate[option] ?? 0, duration: seconds })),
  ].filter(({ points }) => points > 0);
}

/**
 * The points of one rate, counted by the library's limiters. The library's `BurstyRateLimiter` is not used, because it
 * would charge both windows in full for points that fit only partly into the first window.
 */
export class CountedPoints implements PointStore {
  readonly #windows: ReadonlyMap<string, RateLimiterAbstract>;
  readonly #longer: readonly (readonly [string, RateLimiterAbstract])[];

  constructor(rate: Rate, open: (window: Window) => RateLimiterAbstract) {
    this.#windows = new Map(windowsOf(rate).map((window) => [window.name, open(window)]));
    this.#longer = [...this.#windows].filter(([window]) => longPeriods.some(({ name }) => name === window));
  }

  /**
   * Points that a shorter period refuses are not charged to the longer periods. Spare points would be charged even if
   * they expired unused, so a rate with longer periods takes no spare points.
   */
  async take(key: string, points: number, spare: number): Promise<PointsTaken> {
    let taken = await this.#takeFromSecond(key, points, this.#longer.length === 0 ? spare : 0);
    for (const [period, window] of this.#longer) {
      if (taken.granted === 0) break;
      const next = await takeFrom(window, key, taken.granted);
      if (next.remaining <= taken.remaining) taken = { ...next, period };
    }
    return taken;
  }

  forget(key: string): void {
    for (const window of this.#windows.values()) void window.delete(key);
  }

  async #takeFromSecond(key: string, points: number, spare: number): Promise<PointsTaken> {
    const lasting = this.#windows.get('second');
    const burst = this.#windows.get('stock');
    if (lasting === undefined) return { granted: points, remaining: Infinity, msBeforeNext: 0 };
    const second = await takeFrom(lasting, key, points + spare);
    if (second.granted >= points || burst === undefined) return second;
    const stock = await takeFrom(burst, key, points - second.granted);
    const msBeforeNext = Math.min(second.msBeforeNext, stock.msBeforeNext);
    return { granted: second.granted + stock.granted, remaining: 0, msBeforeNext };
  }
}

async function takeFrom(window: RateLimiterAbstract, key: string, points: number): Promise<PointsTaken> {
  const { consumedPoints, remainingPoints, msBeforeNext } = await window.consume(key, points).catch(unlessFailed);
  const missing = Math.max(0, consumedPoints - window.points);
  // In memory, a timer ends the window, but the time left is computed from the wall clock, which may have been set
  // back.
  const leftMs = Math.min(msBeforeNext, window.duration * 1_000);
  return { granted: Math.max(0, points - missing), remaining: remainingPoints, msBeforeNext: leftMs };
}

/** The library rejects with its result when points are missing, and with an Error when it fails. */
function unlessFailed(thrown: unknown): RateLimiterRes {
  if (thrown instanceof RateLimiterRes) return thrown;
  throw thrown;
}

/**
 * Limits an `LRUCache` to `maxKeys` entries. The option `max` would allocate all entries in advance, for every rate.
 */
export function keyLimit(maxKeys: number): { maxSize: number; sizeCalculation: () => number } {
  return { maxSize: maxKeys, sizeCalculation: () => 1 };
}

/** Points in this process's memory. Above `maxKeys` keys, the keys that were not used recently are forgotten. */
export class MemoryPoints implements PointStore {
  readonly #points: CountedPoints;
  readonly #keys: LRUCache<string, true>;

  constructor(rate: Rate, maxKeys: number) {
    this.#points = new CountedPoints(rate, (window) => new RateLimiterMemory({ ...window, keyPrefix: '' }));
    // The library's own memory is unlimited: it stores every key until its window ends.
    this.#keys = new LRUCache({ ...keyLimit(maxKeys), dispose: (_value, key) => this.#points.forget(key) });
  }

  take(key: string, points: number, spare: number): Promise<PointsTaken> {
    this.#keys.set(key, true);
    return this.#points.take(key, points, spare);
  }
}

export const openMemoryPoints: OpenPointStore = (_name, rate, maxKeys) => new MemoryPoints(rate, maxKeys);

/** Counts all rates in this process's memory. */
export const memoryPoints: PointSource = { open: openMemoryPoints, countedIn: 'memory', stop: () => {} };
