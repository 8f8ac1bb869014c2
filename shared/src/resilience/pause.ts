/** The part of a `Clock` that a pause needs. */
interface Timers {
  setTimer(callback: () => void, ms: number): { close(): void };
}

/** The default timers of `pause`. Unlike `systemClock`, they also work in browsers. */
const globalTimers: Timers = {
  setTimer(callback, ms) {
    const timer = setTimeout(callback, ms);
    return { close: () => clearTimeout(timer) };
  },
};

/** Resolves after `ms` milliseconds, or earlier without an error if `signal` is aborted. */
export function pause(ms: number, signal: AbortSignal | undefined, clock = globalTimers): Promise<void> {
  return new Promise((resolve) => {
    const done = (): void => {
      timer.close();
      signal?.removeEventListener('abort', done);
      resolve();
    };
    const timer = clock.setTimer(done, ms);
    signal?.addEventListener('abort', done, { once: true });
    if (signal?.aborted === true) done();
  });
}
