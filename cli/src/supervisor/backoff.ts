/** Delays before a crashed process is restarted, all in milliseconds. */
export interface RestartPolicy {
  readonly firstDelayMs: number;
  /** Each additional crash in a row doubles the delay, up to this limit. */
  readonly maxDelayMs: number;
  /** After running this long, a process starts again with the first delay. */
  readonly stableAfterMs: number;
}

/**
 * After 200 ms, clients with retries notice nothing. A delay of 10 s is short enough to be back soon after the cause is
 * fixed, and long enough that a process that always crashes does not keep the machine busy.
 */
export const defaultRestartPolicy: RestartPolicy = { firstDelayMs: 200, maxDelayMs: 10_000, stableAfterMs: 30_000 };

/** Returns the delay after a process ran for `uptimeMs`. `previousMs` is the delay before that run, 0 for the first. */
export function nextDelay(policy: RestartPolicy, previousMs: number, uptimeMs: number): number {
  if (previousMs === 0 || uptimeMs >= policy.stableAfterMs) return policy.firstDelayMs;
  return Math.min(previousMs * 2, policy.maxDelayMs);
}
