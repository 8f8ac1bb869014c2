import { useEffect, useState } from 'react';
import type { User } from '../connect.ts';
import { useGrapevine } from './provider.ts';

interface SignedInUser {
  /** Undefined while it is loading, and without a session. */
  readonly user: User | undefined;
  readonly isLoading: boolean;
}

/** Who is signed in at the gateway. Only for a client without a token. */
export function useUser(): SignedInUser {
  const { session } = useGrapevine();
  const [state, setState] = useState<SignedInUser>({ user: undefined, isLoading: true });
  useEffect(() => session.watch((user) => setState({ user, isLoading: false })), [session]);
  return state;
}
