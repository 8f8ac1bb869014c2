import { RateLimiterMemory } from 'rate-limiter-flexible';
import { CountedPoints, type PointSource, windowsOf } from '../limit/point-store.ts';

/** One hour of real time counts as one second, so that no rate refills during a test, however long it takes. */
const slowdown = 3_600;

/** Rates in memory, on a clock that hardly moves. */
export const slowPoints: PointSource = {
  countedIn: 'memory',
  stop: () => {},
  open: (_name, rate) => {
    const [lasting, stock] = Object.values(windowsOf(rate)).map(
      (window) => new RateLimiterMemory({ ...window, duration: window.duration * slowdown }),
    );
    if (lasting === undefined || stock === undefined) throw new Error('a rate has two windows');
    const points = new CountedPoints(lasting, stock);
    return {
      take: async (...wanted) => {
        const taken = await points.take(...wanted);
        return { ...taken, msBeforeNext: taken.msBeforeNext / slowdown };
      },
    };
  },
};
