import type { GrapevineError } from '../client-error.ts';
import { pause, pauseMs } from '../transport/retry.ts';

/** Pauses grow up to this attempt, to 2 s. Inside each call, retries have longer pauses, which `reconnect` can end. */
const lastAttempt = 3;

/**
 * Calls give up after 30 s, but a follower of a topic waits for the end of any outage. Throws errors that a retry
 * cannot solve, and when `signal` is aborted.
 */
export async function keepTrying<Result>(read: () => Promise<Result>, signal: AbortSignal): Promise<Result> {
  for (let attempt = 0; ; attempt++) {
    try {
      return await read();
    } catch (error) {
      // No `instanceof`: the class of the error is not in the bundle of the hooks.
      if (!(error as Partial<GrapevineError> | undefined)?.retryable) throw error;
      await pause(pauseMs(Math.min(attempt, lastAttempt), error), signal);
    }
  }
}
