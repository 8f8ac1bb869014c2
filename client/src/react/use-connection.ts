import { useEffect, useState } from 'react';
import type { GrapevineError } from '../connect.ts';
import { useGrapevine } from './provider.ts';

/** Whether calls, subscriptions and the outbox work, and the error if they do not. It is `SIGNED_OUT` when the user's session has ended. */
export function useConnection(): { readonly isOnline: boolean; readonly error: GrapevineError | undefined } {
  const client = useGrapevine();
  const [error, setError] = useState<GrapevineError>();
  useEffect(() => client.watchConnection(setError), [client]);
  return { isOnline: error === undefined, error };
}
