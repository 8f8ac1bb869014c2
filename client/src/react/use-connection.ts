import type { GrapevineError } from '../connect.ts';
import { whenAborted } from '../transport/when-aborted.ts';
import { useGrapevine } from './provider.ts';
import { following } from './store.ts';
import { useStore } from './use-store.ts';

/**
 * Whether calls, subscriptions and the outbox work, and the error if they do not. The error is `SIGNED_OUT` when the
 * user's session has ended.
 *
 * @example
 * const { isOnline } = useConnection();
 * return isOnline ? null : <p>You are offline.</p>;
 */
export function useConnection(): { readonly isOnline: boolean; readonly error: GrapevineError | undefined } {
  const client = useGrapevine();
  const { value: error } = useStore<GrapevineError | undefined>(
    ['connection'],
    following(async (show, signal) => void whenAborted(signal, client.watchConnection(show)), { outlastsUser: true }),
  );
  return { isOnline: error === undefined, error };
}
