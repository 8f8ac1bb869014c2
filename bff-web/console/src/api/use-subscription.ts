import { backoffMs } from '@grapevine/shared/resilience/backoff.ts';
import { useEffect, useState } from 'preact/hooks';
import { apiErrorOf, type DataOf, type Operation, subscribe, type VariablesOf } from './graphql.ts';
import { rejectsToken, signOut } from './session.ts';

/** `refused` means that a retry would fail too. */
export type Connection = 'connecting' | 'live' | 'lost' | 'refused';

/** Short pauses between attempts, so that a restarted BFF is detected quickly. */
const backoff = { firstMs: 300, maxMs: 3_000 };

export interface Subscribed {
  readonly connection: Connection;
  /** Why there are no events. */
  readonly problem: string | undefined;
}

/** Keeps a subscription open, and passes its events on. It reconnects after errors and `silenceMs` of silence. */
export function useSubscription<Name extends Operation>(
  name: Name,
  variables: VariablesOf<Name>,
  take: (data: DataOf<Name>) => void,
  silenceMs?: number,
): Subscribed {
  const [state, setState] = useState<Subscribed>({ connection: 'connecting', problem: undefined });
  const key = JSON.stringify(variables);
  useEffect(() => {
    const ended = new AbortController();
    const follow = async (): Promise<void> => {
      for (let retry = 0; !ended.signal.aborted;) {
        let problem = 'The server ended the connection.';
        const silent = new AbortController();
        const watch = () => (silenceMs === undefined ? undefined : setTimeout(() => silent.abort(), silenceMs));
        let timer = watch();
        try {
          for await (const data of subscribe(name, JSON.parse(key), AbortSignal.any([ended.signal, silent.signal]))) {
            clearTimeout(timer);
            timer = watch();
            retry = 0;
            setState((before) => (before.connection === 'live' ? before : { connection: 'live', problem: undefined }));
            take(data);
          }
        } catch (error) {
          if (ended.signal.aborted) return;
          const { message, code, retryable } = apiErrorOf(error);
          if (rejectsToken(code)) return signOut(message);
          if (!retryable && !silent.signal.aborted) return setState({ connection: 'refused', problem: message });
          problem = message;
        } finally {
          clearTimeout(timer);
        }
        if (silent.signal.aborted) problem = 'bff-web does not respond.';
        if (ended.signal.aborted) return;
        setState({ connection: 'lost', problem });
        await new Promise((resolve) => setTimeout(resolve, backoffMs(backoff, retry++)));
      }
    };
    void follow();
    return () => ended.abort();
  }, [name, key]);
  return state;
}
