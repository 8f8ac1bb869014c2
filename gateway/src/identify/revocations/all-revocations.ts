import type { CellAssignment } from '../cell-assignment.ts';
import type { OpenCredentials } from '../open-credentials.ts';
import type { ClusterRevocations } from './cluster-revocations.ts';
import type { CurrentRevocationFile } from './current-file.ts';

export interface GenerationCredentials extends OpenCredentials {
  /** Applies the revocation file of these credentials to the open streams of earlier configurations too. */
  makeCurrent(): void;
}

/**
 * Returns credentials that apply three lists of revocations: the file of their own configuration, the file of the
 * current configuration, and the list in the caller's cluster. With several clusters, `cells` says which cluster that
 * is.
 */
export function withAllRevocations(
  credentials: OpenCredentials,
  followed: ClusterRevocations,
  currentFile: CurrentRevocationFile,
  cells: CellAssignment | undefined,
): GenerationCredentials {
  const listeners = new DisposableStack();
  credentials.onChange(() => currentFile.changed(credentials));
  return {
    ...credentials,
    cells,
    get apiKeys() {
      return credentials.apiKeys;
    },
    revocations: {
      covers: (credential) =>
        credentials.revocations.covers(credential) ||
        currentFile.covers(credentials, credential) ||
        followed.covers(credential),
      isIncomplete: (credential) => followed.isIncomplete(credential),
    },
    onChange: (listener) => {
      credentials.onChange(listener);
      listeners.defer(followed.onChange(listener));
      listeners.defer(currentFile.onChange(credentials, listener));
    },
    makeCurrent: () => currentFile.use(credentials),
    stop: () => {
      listeners.dispose();
      return credentials.stop();
    },
  };
}
