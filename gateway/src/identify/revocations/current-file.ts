import type { Revocable } from '../../request/credential.ts';
import type { Credentials } from '../credentials.ts';

type FileOwner = Pick<Credentials, 'revocations'>;

/**
 * Applies the revocation file of the current configuration to streams that began under an earlier configuration, which
 * may have had another file or none. The parameter `own` has the credentials of the stream's configuration. If these
 * are the current credentials, this class adds nothing.
 */
export class CurrentRevocationFile {
  #current: FileOwner | undefined;
  readonly #listeners = new Map<() => void, FileOwner>();

  /** Must be called when a reload has made `credentials` current. */
  use(credentials: FileOwner): void {
    if (credentials === this.#current) return;
    this.#current = credentials;
    this.changed(credentials);
  }

  /** Must be called after every change of `credentials`. */
  changed(credentials: FileOwner): void {
    if (credentials !== this.#current) return;
    for (const [listener, own] of this.#listeners) if (own !== credentials) listener();
  }

  covers(own: FileOwner, credential: Revocable): boolean {
    return own !== this.#current && this.#current?.revocations.covers(credential) === true;
  }

  /** Calls `listener` when the file may cover more credentials, until the returned function is called. */
  onChange(own: FileOwner, listener: () => void): () => void {
    this.#listeners.set(listener, own);
    return () => void this.#listeners.delete(listener);
  }
}
