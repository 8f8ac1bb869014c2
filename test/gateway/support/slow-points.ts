import { CountedPoints, type PointSource } from '@grapevine/gateway/limit/point-store.ts';
import { RateLimiterMemory } from 'rate-limiter-flexible';

/** One hour of real time counts as one second, so that no rate refills during a test, however long it takes. */
const slowdown = 3_600;

/** Rates in memory, on a clock that hardly moves. */
export const slowPoints: PointSource = {
  countedIn: 'memory',
  stop: () => {},
  open: (_name, rate) => {
    const points = new CountedPoints(
      rate,
      (window) => new RateLimiterMemory({ ...window, duration: Math.min(window.duration * slowdown, 2_000_000) }),
    );
    return {
      take: async (...wanted) => {
        const taken = await points.take(...wanted);
        return { ...taken, msBeforeNext: taken.msBeforeNext / slowdown };
      },
    };
  },
};
