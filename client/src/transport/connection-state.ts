import type { GrapevineError } from '../client-error.ts';
import { notify } from './notify.ts';

/** Least time between two probes during an outage, in milliseconds. With jitter it is up to twice as long. */
const probeMs = 3_000;

export type ConnectionListener = (error: GrapevineError | undefined) => void;

/**
 * Combines the state of a client's parts, which are its calls and each subscription, and reports when the whole stops
 * or resumes working.
 */
export class ConnectionState {
  readonly #failing = new Map<object, GrapevineError>();
  readonly #listeners = new Set<ConnectionListener>();
  readonly #probe: () => Promise<unknown>;
  #error: GrapevineError | undefined;
  #isProbing = false;

  /**
   * `probe` makes a call. The probe runs during an outage while anybody listens, because nothing else may be left that
   * retries. For example, a page that shows "offline" instead of its chat room has no subscription.
   */
  constructor(onChange: ConnectionListener | undefined, probe: () => Promise<unknown>) {
    if (onChange) this.#listeners.add(onChange);
    this.#probe = probe;
  }

  /** Calls `listener` with the current state, and with each change. Returns a function that removes the listener. */
  watch(listener: ConnectionListener): () => void {
    this.#listeners.add(listener);
    this.#probeSoon();
    listener(this.#error);
    return () => void this.#listeners.delete(listener);
  }

  /** Ends the reports and the probes. */
  close(): void {
    this.#listeners.clear();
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

  /**
   * An outage is reported once, with its first error. An error that retries cannot solve replaces the first error,
   * because the user has to act.
   */
  #update(): void {
    const errors = [...this.#failing.values()];
    const error = errors.filter(({ retryable }) => !retryable).pop() ?? errors[0];
    if (error?.code === this.#error?.code || (error?.retryable && this.#error?.retryable)) return;
    this.#error = error;
    this.#probeSoon();
    notify(this.#listeners, error);
  }

  get #needsProbe(): boolean {
    return this.#error?.retryable === true && this.#listeners.size > 0;
  }

  #probeSoon(): void {
    if (this.#isProbing || !this.#needsProbe) return;
    this.#isProbing = true;
    const probe = async (): Promise<void> => {
      if (this.#needsProbe) await this.#probe().catch(() => undefined);
      this.#isProbing = false;
      this.#probeSoon();
    };
    // `unref` lets a Node program exit if it has nothing else to do. On other platforms, a timer is a number without
    // `unref`.
    (setTimeout(probe, probeMs * (1 + Math.random())) as { unref?(): void }).unref?.();
  }
}
