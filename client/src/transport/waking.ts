/**
 * After waking, a connection is treated as dead if it is silent for this many milliseconds. A phone that has slept or
 * changed its network is not told that its connections are gone. On a slower network, they are replaced needlessly.
 */
export const checkMs = 2_000;

/** Calls `listener` when the user comes back to the page, or the browser is online again. Ends with `signal`. */
export function whenAwake(listener: () => void, signal: AbortSignal): void {
  // Only pages have these events. React Native has `AppState`, which the application passes on to `reconnect`.
  const { document } = globalThis;
  if (document === undefined) return;
  // Not when the page is hidden: browsers restore a page from their back/forward cache only if it was idle.
  const onEvent = (): void => void (document.hidden || listener());
  document.addEventListener('visibilitychange', onEvent);
  globalThis.addEventListener?.('online', onEvent);
  // Removes the listeners by hand instead of by the option `signal`: jsdom refuses the signals of Node there.
  signal.addEventListener('abort', () => {
    document.removeEventListener('visibilitychange', onEvent);
    globalThis.removeEventListener?.('online', onEvent);
  });
}
