import type { GrapevineError } from '../client-error.ts';

export type ConnectionListener = (error: GrapevineError | undefined) => void;

/** Combines the state of a client's parts, which are its calls and each subscription, and reports when the whole stops or resumes working. */
export class ConnectionState {
  readonly #failing = new Set<object>();
  readonly #listeners = new Set<ConnectionListener>();
  #error: GrapevineError | undefined;

  constructor(onChange: ConnectionListener | undefined) {
    if (onChange) this.#listeners.add(onChange);
  }

  /** Calls `listener` with the current state, and with each change. Returns a function that ends this. */
  watch(listener: ConnectionListener): () => void {
    this.#listeners.add(listener);
    listener(this.#error);
    return () => void this.#listeners.delete(listener);
  }

  /** An error that retries cannot solve is also reported during an outage, because the user has to act. */
  fails(part: object, error: GrapevineError): void {
    this.#failing.add(part);
    if (this.#error === undefined || !error.retryable) this.#report(error);
  }

  works(part: object): void {
    this.#failing.delete(part);
    if (this.#error !== undefined && this.#failing.size === 0) this.#report(undefined);
  }

  /** Removes a part that has ended. Reports nothing, because this does not show that the connection works. */
  remove(part: object): void {
    this.#failing.delete(part);
  }

  #report(error: GrapevineError | undefined): void {
    this.#error = error;
    for (const listener of this.#listeners) listener(error);
  }
}
