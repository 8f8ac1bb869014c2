import { useEffect, useState } from 'react';

/** Calls `show` with each new value, until `signal` is aborted. */
export type Follow<Value> = (show: (value: Value) => void, signal: AbortSignal) => Promise<void>;

export interface Live<Value> {
  /** Undefined until the first one is known. */
  readonly value: Value | undefined;
  /** Why there will be no further values. */
  readonly error: Error | undefined;
}

/** Runs `follow` while the component is mounted. Pass a memoized function: another one starts without the value of the last. */
export function useLive<Value>(follow: Follow<Value>): Live<Value> {
  const [live, setLive] = useState<Live<Value> & { readonly follow: Follow<Value> }>();
  useEffect(() => {
    const ended = new AbortController();
    let value: Value | undefined;
    const report = (error?: Error): void => {
      if (!ended.signal.aborted) setLive({ follow, value, error });
    };
    const show = (next: Value): void => {
      value = next;
      report();
    };
    follow(show, ended.signal).catch((error: Error) => {
      report(error);
      ended.abort();
    });
    return () => ended.abort();
  }, [follow]);
  return live?.follow === follow ? live : { value: undefined, error: undefined };
}
