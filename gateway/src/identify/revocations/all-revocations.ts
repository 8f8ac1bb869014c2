import type { CellAssignment } from '../cell-assignment.ts';
import type { OpenCredentials } from '../open-credentials.ts';
import type { ClusterRevocations } from './cluster-revocations.ts';

/**
 * Returns credentials whose revocations are those of their file and those of their cluster, which `cells` says if there
 * are several.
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
