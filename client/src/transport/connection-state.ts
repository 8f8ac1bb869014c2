import type { GrapevineError } from '../client-error.ts';

export type ConnectionListener = (error: GrapevineError | undefined) => void;

/** Combines the state of a client's parts, which are its calls and each subscription, and reports when the whole stops or resumes working. */
export class ConnectionState {
  readonly #failing = new Map<object, GrapevineError>();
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

  fails(part: object, error: GrapevineError): void {
    this.#failing.set(part, error);
    this.#update();
  }

  /** Like `fails`, but only during an outage: otherwise it is enough that the call throws the error. */
  stillFails(part: object, error: GrapevineError): void {
    if (this.#error !== undefined) this.fails(part, error);
  }

  works(part: object): void {
    this.#failing.delete(part);
    if (this.#error !== undefined) this.#update();
  }

  /** Removes a part that has ended. Reports nothing, because this does not show that the connection works. */
  remove(part: object): void {
    this.#failing.delete(part);
  }

  /** An outage is reported once, with its first error. One that retries cannot solve takes its place, because the user has to act. */
  #update(): void {
    const errors = [...this.#failing.values()];
    const error = errors.filter(({ retryable }) => !retryable).pop() ?? errors[0];
    if (error?.code === this.#error?.code || (error?.retryable && this.#error?.retryable)) return;
    this.#error = error;
    for (const listener of this.#listeners) listener(error);
  }
}
