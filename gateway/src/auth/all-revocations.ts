import type { FollowedRevocations } from './followed-revocations.ts';
import type { OpenCredentials } from './open-credentials.ts';

/** Returns credentials whose revocations are those of their file and those of the cluster. */
export function withAllRevocations(credentials: OpenCredentials, followed: FollowedRevocations): OpenCredentials {
  const listeners = new DisposableStack();
  return {
    ...credentials,
    get apiKeys() {
      return credentials.apiKeys;
    },
    revocations: {
      covers: (credential) => credentials.revocations.covers(credential) || followed.covers(credential),
      get isIncomplete() {
        return followed.isIncomplete;
      },
    },
    onChange: (listener) => {
      credentials.onChange(listener);
      listeners.defer(followed.onChange(listener));
    },
    stop: () => {
      listeners.dispose();
      return credentials.stop();
    },
  };
}
