import type { Clock } from '@grapevine/shared/ports/clock.ts';

/** Results are reused for this many milliseconds, so that consoles and commands cannot multiply the requests. */
const reuseMs = 1_000;

/**
 * Returns a function that calls `read`, but reuses the last result if that is recent or still pending. So a slow
 * cluster gets no additional requests.
 */
export function reused<Result>(clock: Clock, read: () => Result): () => Result {
  let last: { readonly atMs: number; readonly result: Result } | undefined;
  let isPending = false;
  const settle = (): void => {
    isPending = false;
  };
  return () => {
    const atMs = clock.monotonicMs();
    if (last !== undefined && (isPending || atMs - last.atMs <= reuseMs)) return last.result;
    const result = read();
    last = { atMs, result };
    if (result instanceof Promise) {
      isPending = true;
      result.then(settle, settle);
    }
    return result;
  };
}
