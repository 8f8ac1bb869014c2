import { LRUCache } from 'lru-cache';
import { BurstyRateLimiter, type RateLimiterAbstract, RateLimiterMemory, RateLimiterRes } from 'rate-limiter-flexible';
import type { Rate } from '../request/rate.ts';

/** The result of taking points. */
export interface PointsTaken {
  readonly allowed: boolean;
  /** Points left in the current second. */
  readonly remaining: number;
  /** Milliseconds until `remaining` is reset; when rejected, until a retry can succeed. */
  readonly msBeforeNext: number;
}

/** Counts the points of a rate for everything that shares it. */
export interface PointStore {
  /**
   * Takes either all `points` of `key` or none. Rejected attempts count too. The promise rejects only when the store
   * fails.
   */
  take(key: string, points: number): Promise<PointsTaken>;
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

/** Returns the seconds after which the burst beyond `perSecond` is available again. */
export function stockSeconds({ perSecond, burst }: Rate): number {
  return Math.max(1, Math.ceil((burstRecovery * (burst - perSecond)) / perSecond));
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

/** The points of one rate, counted by the library's limiters. */
export class CountedPoints implements PointStore {
  readonly #limiter: BurstyRateLimiter;

  constructor(lasting: RateLimiterAbstract, stock: RateLimiterAbstract) {
    this.#limiter = new BurstyRateLimiter(lasting, stock);
  }

  async take(key: string, points: number): Promise<PointsTaken> {
    try {
      const { remainingPoints, msBeforeNext } = await this.#limiter.consume(key, points);
      return { allowed: true, remaining: remainingPoints, msBeforeNext };
    } catch (thrown) {
      // The library rejects with this class when there are too many requests, and with an Error when it fails. Only the
      // first is a 429.
      if (!(thrown instanceof RateLimiterRes)) throw thrown;
      return { allowed: false, remaining: 0, msBeforeNext: thrown.msBeforeNext };
    }
  }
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

  take(key: string, points: number): Promise<PointsTaken> {
    this.#keys.set(key, true);
    return this.#points.take(key, points);
  }
}

export const openMemoryPoints: OpenPointStore = (_name, rate, maxKeys) => new MemoryPoints(rate, maxKeys);

/** Counts all rates in this process's memory. */
export const memoryPoints: PointSource = { open: openMemoryPoints, countedIn: 'memory', stop: () => {} };
