const callbacks = new WeakMap<AbortSignal, Set<() => void>>();
/** The reasons that `endedBy` has passed on. Unlike signals, they stay the same through `AbortSignal.any`. */
const passedOn = new WeakSet<object>();

/**
 * Calls `callback` when `signal` is aborted, or at once if it is aborted already. Returns a function that cancels this.
 * Any number of calls can share a signal: the signal gets one listener, because Node warns of more than ten.
 * `AbortSignal.any` is missing in Node 20.0 and React Native.
 */
export function whenAborted(signal: AbortSignal, callback: () => void): () => void {
  if (signal.aborted) callback();
  const all = callbacks.get(signal) ?? new Set();
  callbacks.set(signal, all.add(callback));
  // A listener is added only once.
  signal.addEventListener('abort', callAll);
  return () => {
    all.delete(callback);
    if (all.size === 0) signal.removeEventListener('abort', callAll);
  };
}

/**
 * Returns a controller that is aborted when one of `signals` is, with its reason. Abort it when it is no longer needed:
 * that frees the signals.
 */
export function endedBy(...signals: readonly (AbortSignal | undefined)[]): AbortController {
  const ended = new AbortController();
  for (const signal of signals) {
    if (!signal) continue;
    const cancel = whenAborted(signal, () => {
      passedOn.add(Object(signal.reason));
      ended.abort(signal.reason);
    });
    whenAborted(ended.signal, cancel);
  }
  return ended;
}

/** Whether `signal` has ended a subscription or a call of the library. */
export function hasCutOff(signal: AbortSignal): boolean {
  return passedOn.has(signal.reason);
}

function callAll(this: AbortSignal): void {
  for (const callback of callbacks.get(this) ?? []) callback();
}
