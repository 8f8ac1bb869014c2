import { LRUCache } from 'lru-cache';
import { type RateLimiterAbstract, RateLimiterMemory, RateLimiterRes } from 'rate-limiter-flexible';
import type { Rate } from '../request/rate.ts';

/** The result of taking points. */
export interface PointsTaken {
  /** How many were available. */
  readonly granted: number;
  /** Points left in the current second. */
  readonly remaining: number;
  /** Milliseconds until `remaining` is reset; if points were missing, until a retry can succeed. */
  readonly msBeforeNext: number;
}

/** Counts the points of a rate for everything that shares it. */
export interface PointStore {
  /**
   * Takes up to `points` of `key`, from the current second and then from the burst, and up to `spare` more from the
   * second alone. The promise rejects only when the store fails.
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

/** The burst recovers this many times more slowly than it could, which keeps the sustained rate near `perSecond`. */
const burstRecovery = 10;
/** 23 days. The library ends a window with a timer, and one of more than 2^31 ms would fire at once. */
const maxWindowSeconds = 2_000_000;

/** Returns the seconds after which the burst beyond `perSecond` is available again. */
export function stockSeconds({ perSecond, burst }: Rate): number {
  return Math.min(maxWindowSeconds, Math.ceil((burstRecovery * (burst - perSecond)) / perSecond));
}

/** Options of the library's limiters: `points` per `duration` in seconds. */
export interface WindowOptions {
  readonly keyPrefix: string;
  readonly points: number;
  readonly duration: number;
}

/**
 * Returns the two windows of a rate: each second, and the burst beyond it. Their keys begin with `prefix` if they share
 * a store.
 */
export function windowsOf(rate: Rate, prefix = ''): { readonly lasting: WindowOptions; readonly stock: WindowOptions } {
  const named = (window: string): string => (prefix === '' ? '' : `${prefix}:${window}`);
  return {
    lasting: { keyPrefix: named('second'), points: rate.perSecond, duration: 1 },
    stock: { keyPrefix: named('stock'), points: rate.burst - rate.perSecond, duration: stockSeconds(rate) },
  };
}

/**
 * The points of one rate, counted by the library's limiters. Its `BurstyRateLimiter` would charge both windows in full
 * for points that fit only partly into the first.
 */
export class CountedPoints implements PointStore {
  readonly #lasting: RateLimiterAbstract;
  readonly #stock: RateLimiterAbstract;

  constructor(lasting: RateLimiterAbstract, stock: RateLimiterAbstract) {
    this.#lasting = lasting;
    this.#stock = stock;
  }

  async take(key: string, points: number, spare: number): Promise<PointsTaken> {
    const second = await takeFrom(this.#lasting, key, points + spare);
    if (second.granted >= points || this.#stock.points === 0) return second;
    const stock = await takeFrom(this.#stock, key, points - second.granted);
    const msBeforeNext = Math.min(second.msBeforeNext, stock.msBeforeNext);
    return { granted: second.granted + stock.granted, remaining: 0, msBeforeNext };
  }
}

async function takeFrom(window: RateLimiterAbstract, key: string, points: number): Promise<PointsTaken> {
  const { consumedPoints, remainingPoints, msBeforeNext } = await window.consume(key, points).catch(unlessFailed);
  const missing = Math.max(0, consumedPoints - window.points);
  // In memory, a timer ends the window, but the time left is by the wall clock, which may have been set back.
  const leftMs = Math.min(msBeforeNext, window.duration * 1_000);
  return { granted: Math.max(0, points - missing), remaining: remainingPoints, msBeforeNext: leftMs };
}

/** The library rejects with its result when points are missing, and with an Error when it fails. */
function unlessFailed(thrown: unknown): RateLimiterRes {
  if (thrown instanceof RateLimiterRes) return thrown;
  throw thrown;
}

/**
 * Limits an `LRUCache` to `maxKeys` entries. Its option `max` would allocate all of them in advance, for every rate.
 */
export function upTo(maxKeys: number): { maxSize: number; sizeCalculation: () => number } {
  return { maxSize: maxKeys, sizeCalculation: () => 1 };
}

/** Points in this process's memory. Above `maxKeys` keys, those not used recently are forgotten. */
export class MemoryPoints implements PointStore {
  readonly #points: CountedPoints;
  readonly #keys: LRUCache<string, true>;

  constructor(rate: Rate, maxKeys: number) {
    const windows = windowsOf(rate);
    const lasting = new RateLimiterMemory(windows.lasting);
    const stock = new RateLimiterMemory(windows.stock);
    this.#points = new CountedPoints(lasting, stock);
    // The library's own memory is unlimited: it stores every key until its window ends.
    this.#keys = new LRUCache({
      ...upTo(maxKeys),
      dispose: (_value, key) => {
        void lasting.delete(key);
        void stock.delete(key);
      },
    });
  }

  take(key: string, points: number, spare: number): Promise<PointsTaken> {
    this.#keys.set(key, true);
    return this.#points.take(key, points, spare);
  }
}

export const openMemoryPoints: OpenPointStore = (_name, rate, maxKeys) => new MemoryPoints(rate, maxKeys);

/** Counts all rates in this process's memory. */
export const memoryPoints: PointSource = { open: openMemoryPoints, countedIn: 'memory', stop: () => {} };
