import { useCallback, useEffect, useRef, useState } from 'react';
import type { Grapevine, GrapevineError, Signal } from '../connect.ts';
import { keepTrying } from '../reading/keep-trying.ts';
import { useGrapevine } from './provider.ts';
import { requireTopic } from './require-topic.ts';
import type { Model } from './store.ts';
import { useStore } from './use-store.ts';

interface Signals<Body> {
  /**
   * Sends a signal. The signal is dropped during an outage, because signals can always be lost. It is also dropped if
   * the hook has no topic.
   */
  readonly send: (body: Body) => void;
  /** Why signals do not arrive, or why the last signal was refused, for example for its size. */
  readonly error: Error | undefined;
}

type Listeners<Body> = Set<{ readonly current: (signal: Signal<Body>) => void }>;

/**
 * Calls `listener` for each signal of a topic, including the signals of this client. The listener need not be memoized.
 * If the listener throws, the error is logged and later signals still arrive. Without a topic, the hook reads nothing.
 *
 * @example
 * const { send } = useSignals<'typing'>('rooms/lobby', ({ author }) => show(`${author} is typing`));
 * return <input onChange={() => send('typing')} />;
 */
export function useSignals<Body = unknown>(
  topic: string | undefined,
  listener: (signal: Signal<Body>) => void,
): Signals<Body> {
  const client = useGrapevine();
  const latest = useRef(listener);
  useEffect(() => {
    latest.current = listener;
  });
  const { value: listeners, error } = useStore(topic ? ['signals', topic] : undefined, () =>
    signalModel<Body>(client, requireTopic(topic)),
  );
  useEffect(() => {
    listeners?.add(latest);
    return () => void listeners?.delete(latest);
  }, [listeners]);
  const [refusal, setRefusal] = useState<{ readonly send: unknown; readonly error: Error }>();
  const send: Signals<Body>['send'] = useCallback(
    function sendToTopic(body: Body): void {
      if (!topic) return;
      client.signal(topic, body).then(
        () => setRefusal(undefined),
        (error: GrapevineError) => setRefusal(error.retryable ? undefined : { send: sendToTopic, error }),
      );
    },
    [client, topic],
  );
  // A refusal applies only to the client and the topic for which `send` was made.
  return { send, error: error ?? (refusal?.send === send ? refusal.error : undefined) };
}

/** A signal changes no data. The value of this model is the set of listeners, which components join. */
function signalModel<Body>(client: Grapevine, topic: string): Model<Listeners<Body>> {
  const listeners: Listeners<Body> = new Set();
  const deliver = (received: Signal<Body>): void => {
    for (const listener of listeners) {
      try {
        listener.current(received);
      } catch (error) {
        // Other users choose the body. An uncaught error would let them end an app in React Native.
        console.error('A listener of useSignals has failed:', error);
      }
    }
  };
  return {
    follow: (signal) =>
      keepTrying(async () => {
        for await (const received of client.signals<Body>(topic, { signal })) deliver(received);
      }, signal),
    value: () => listeners,
  };
}
