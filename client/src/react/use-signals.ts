import { useCallback, useEffect, useRef, useState } from 'react';
import type { GrapevineError, Signal } from '../connect.ts';
import { keepTrying } from './keep-trying.ts';
import { useGrapevine } from './provider.ts';
import { type Follow, useLive } from './use-live.ts';

interface Signals<Body> {
  /** Sends a signal. During an outage it is dropped, because signals can always be lost. */
  readonly send: (body: Body) => void;
  /** Why signals do not arrive, or why the last one was refused, for example for its size. */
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
  const [refusal, setRefusal] = useState<{ readonly topic: string; readonly error: Error }>();
  const send = useCallback(
    (body: Body) =>
      void client.signal(topic, body).then(
        () => setRefusal(undefined),
        (error: GrapevineError) => setRefusal(error.retryable ? undefined : { topic, error }),
      ),
    [client, topic],
  );
  const { error } = useLive(follow);
  return { send, error: error ?? (refusal?.topic === topic ? refusal.error : undefined) };
}
