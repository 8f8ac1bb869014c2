import { useCallback, useEffect, useRef } from 'react';
import type { Signal } from '../connect.ts';
import { keepTrying } from './keep-trying.ts';
import { useGrapevine } from './provider.ts';
import { type Follow, useLive } from './use-live.ts';

interface Signals<Body> {
  /** Sends a signal. One that cannot be sent is dropped, because signals can always be lost. */
  readonly send: (body: Body) => void;
  readonly error: Error | undefined;
}

/** Calls `listener` for each signal of a topic, also for this client's own. It need not be memoized. */
export function useSignals<Body = unknown>(topic: string, listener: (signal: Signal<Body>) => void): Signals<Body> {
  const client = useGrapevine();
  const latest = useRef(listener);
  useEffect(() => {
    latest.current = listener;
  });
  const follow = useCallback<Follow<never>>(
    (_show, signal) =>
      keepTrying(async () => {
        for await (const received of client.signals<Body>(topic, { signal })) latest.current(received);
      }, signal),
    [client, topic],
  );
  const send = useCallback((body: Body) => void client.signal(topic, body).catch(() => undefined), [client, topic]);
  return { send, error: useLive(follow).error };
}
