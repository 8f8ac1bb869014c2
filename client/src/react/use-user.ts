import type { User } from '../connect.ts';
import { whenAborted } from '../transport/when-aborted.ts';
import { useGrapevine } from './provider.ts';
import { following } from './store.ts';
import { useStore } from './use-store.ts';

interface SignedInUser {
  /** Undefined while it is loading, and without a session. */
  readonly user: User | undefined;
  readonly isLoading: boolean;
}

const loading: SignedInUser = { user: undefined, isLoading: true };

/**
 * Who is signed in at the gateway. Only for a client without a token.
 *
 * @example
 * const { user, isLoading } = useUser();
 * return isLoading ? null : <p>Hello, {user?.claims.name ?? 'guest'}</p>;
 */
export function useUser(): SignedInUser {
  const { session } = useGrapevine();
  const { value = loading } = useStore<SignedInUser>(
    ['user'],
    following(
      async (show, signal) => {
        const stop = session.watch((user) => show({ user, isLoading: false }));
        whenAborted(signal, stop);
      },
      { outlastsUser: true },
    ),
  );
  return value;
}
