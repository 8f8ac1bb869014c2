import { GrapevineError } from '../client-error.ts';
import { whenAborted } from './when-aborted.ts';

/** How long `publish` and reads retry, in milliseconds: a restarted server is back by then. */
export const retryForMs = 30_000;

/**
 * Pauses double from the first to the longest, in milliseconds, with jitter so that clients do not return all at once.
 */
const firstPauseMs = 250;
const longestPauseMs = 10_000;

/**
 * Time for a response to begin in a brief attempt, in milliseconds: longer than the servers need to leave a frozen BFF
 * or node.
 */
export const briefMs = 8_000;
/** After so many brief attempts, the call or the network may just be slow. */
const briefAttempts = 3;

/** Whether attempt number `attempt`, counted from 0, ends early, so that the next attempt can reach another gateway. */
export function isBriefAttempt(attempt: number): boolean {
  return attempt < briefAttempts;
}

/** The pause before retry number `attempt`, counted from 0. At least as long as the server asked for. */
export function pauseMs(attempt: number, error: unknown): number {
  const longest = Math.min(longestPauseMs, firstPauseMs * 2 ** attempt);
  // No `instanceof`: the bundle of the hooks has this function too, and would get a second copy of the error class.
  const asked = ((error as Partial<GrapevineError> | undefined)?.retryAfterSeconds ?? 0) * 1_000;
  return asked + longest * (0.5 + Math.random() / 2);
}

/**
 * Resolves after `ms`, or when a browser is online again. Rejects with the reason of `signal` as soon as it is aborted.
 * Meanwhile, `pauses` has a function that makes it resolve at once.
 */
export function pause(ms: number, signal?: AbortSignal, pauses?: Set<() => void>): Promise<void> {
  return new Promise((resolve, reject) => {
    const end = (): void => {
      clearTimeout(timer);
      pauses?.delete(end);
      signal?.removeEventListener('abort', end);
      // React Native and Node have no such events.
      globalThis.removeEventListener?.('online', end);
      if (signal?.aborted) reject(reasonOf(signal));
      else resolve();
    };
    const timer = setTimeout(end, ms);
    pauses?.add(end);
    signal?.addEventListener('abort', end);
    globalThis.addEventListener?.('online', end);
    if (signal?.aborted) end();
  });
}

/** Settles like `promise`, or rejects with the reason of `signal` as soon as it is aborted. */
export function unlessAborted<Result>(promise: Promise<Result>, signal: AbortSignal | undefined): Promise<Result> {
  if (!signal) return promise;
  return new Promise((resolve, reject) => {
    const cancel = whenAborted(signal, () => reject(reasonOf(signal)));
    promise.then(resolve, reject).finally(cancel);
  });
}

/** The reason of an aborted signal. React Native's signals have none. */
export function reasonOf(signal: AbortSignal): unknown {
  return signal.reason ?? Object.assign(new Error('The call was aborted.'), { name: 'AbortError' });
}

/** React Native's signals have no method `throwIfAborted`. */
export function throwIfAborted(signal: AbortSignal | undefined): void {
  if (signal?.aborted) throw reasonOf(signal);
}

/** Whether a call that has failed with `error` can succeed later. */
export function isRetryable(error: unknown): error is GrapevineError {
  return error instanceof GrapevineError && error.retryable;
}
