import { LRUCache } from 'lru-cache';

/** Maximum number of resources whose last change is remembered. Their URIs can have several kilobytes each. */
const maxResources = 1_000;

/** When resources were changed last, to detect responses that are older than a change. Times are in milliseconds. */
export class RecentChanges {
  /** The last change of any resource that is not in `#byUri`. */
  #othersMs = 0;
  readonly #byUri = new LRUCache<string, number>({
    max: maxResources,
    dispose: (atMs, _uri, reason) => {
      if (reason === 'evict') this.#othersMs = Math.max(this.#othersMs, atMs);
    },
  });

  /** Changes may be added in any order. */
  add(uri: string, atMs: number): void {
    this.#byUri.set(uri, Math.max(atMs, this.lastChangeMs(uri)));
  }

  /** All resources have changed. */
  addAll(atMs: number): void {
    this.#byUri.clear();
    this.#othersMs = atMs;
  }

  /** Returns when the resource was changed last, or a later time if it is not remembered. */
  lastChangeMs(uri: string): number {
    return this.#byUri.peek(uri) ?? this.#othersMs;
  }
}
