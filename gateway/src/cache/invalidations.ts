/** Tells the other workers the URIs that writes have changed. The notice may be lost if a worker is overloaded. */
export type NotifyWorkers = (changedUris: readonly string[]) => void;

/**
 * Announces the resources that writes through this worker have changed, so that the other workers remove the cached
 * responses of these resources. The changes of one turn of the event loop are sent together, because one message per
 * change would slow down publishes.
 */
export class Invalidations {
  readonly #notify: NotifyWorkers;
  readonly #unannounced = new Set<string>();

  constructor(notify: NotifyWorkers) {
    this.#notify = notify;
  }

  announce(uri: string): void {
    if (this.#unannounced.size === 0) setImmediate(() => this.#send());
    this.#unannounced.add(uri);
  }

  #send(): void {
    this.#notify([...this.#unannounced]);
    this.#unannounced.clear();
  }
}
