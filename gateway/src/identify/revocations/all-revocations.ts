import type { CellAssignment } from '../cell-assignment.ts';
import type { OpenCredentials } from '../open-credentials.ts';
import type { ClusterRevocations } from './cluster-revocations.ts';

/**
 * Returns credentials that apply two lists of revocations: the file of their configuration, and the list in the
 * caller's cluster. With several clusters, `cells` says which cluster that is.
 */
export function withAllRevocations(
  credentials: OpenCredentials,
  followed: ClusterRevocations,
  cells: CellAssignment | undefined,
): OpenCredentials {
  const listeners = new DisposableStack();
  return {
    ...credentials,
    cells,
    get apiKeys() {
      return credentials.apiKeys;
    },
    revocations: {
      covers: (credential) => credentials.revocations.covers(credential) || followed.covers(credential),
      isIncomplete: (credential) => followed.isIncomplete(credential),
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
