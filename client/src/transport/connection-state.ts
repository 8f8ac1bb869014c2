import type { GrapevineError } from '../client-error.ts';

/** Combines the state of a client's parts, which are its calls and each subscription, and reports when the whole stops or resumes working. */
export class ConnectionState {
  readonly #failing = new Set<object>();
  readonly #onChange: ((error: GrapevineError | undefined) => void) | undefined;
  #isOffline = false;

  constructor(onChange: ((error: GrapevineError | undefined) => void) | undefined) {
    this.#onChange = onChange;
  }

  /** An error that retries cannot solve is also reported during an outage, because the user has to act. */
  fails(part: object, error: GrapevineError): void {
    this.#failing.add(part);
    if (this.#isOffline && error.retryable) return;
    this.#isOffline = true;
    this.#onChange?.(error);
  }

  works(part: object): void {
    this.#failing.delete(part);
    if (!this.#isOffline || this.#failing.size > 0) return;
    this.#isOffline = false;
    this.#onChange?.(undefined);
  }

  /** Removes a part that has ended. Reports nothing, because this does not show that the connection works. */
  remove(part: object): void {
    this.#failing.delete(part);
  }
}
