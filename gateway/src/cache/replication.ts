import type { Clock } from '@grapevine/shared/ports/clock.ts';
import { RecentChanges } from './recent-changes.ts';
import type { ResponseStore } from './response-store.ts';
import { StoredResponse } from './stored-response.ts';

/** A response that another worker has stored. Times are wall-clock milliseconds, since all workers share a machine. */
interface StoredMessage extends Pick<StoredResponse, 'key' | 'status' | 'headers' | 'policy'> {
  readonly kind: 'stored';
  /** Identifies the configuration that the cache belongs to. */
  readonly cache: string;
  /** In base64. */
  readonly body: string;
  /** When the response was requested from the upstream, and when it was stored. */
  readonly requestedMs: number;
  readonly storedMs: number;
}

/** Resources that were changed by writes through another worker, at `atMs` or before. */
interface ChangedMessage {
  readonly kind: 'changed';
  readonly uris: readonly string[];
  readonly atMs: number;
}

export type CacheMessage = StoredMessage | ChangedMessage;

/** Sends a message to the caches of all other workers. It may be lost when one of them is overloaded. */
export type NotifyWorkers = (message: CacheMessage) => void;

/** Longer responses stay in one worker: copying them to all would block each for longer than another request takes. */
const maxBodyBytes = 64 * 1024;

/**
 * Keeps the caches of all workers alike, so that a response is requested once for all of them. Each worker sends the
 * others what it stores and which resources have changed. A response that was requested before the last change of its
 * resource is ignored, in whatever order the messages arrive.
 */
export class Replication {
  readonly #cache: string;
  readonly #store: ResponseStore;
  readonly #clock: Clock;
  readonly #notify: NotifyWorkers;
  readonly #changes = new RecentChanges();
  /**
   * Resources that were changed in this turn of the event loop. They are announced together, because one message for
   * each write would slow down publishes.
   */
  readonly #unannounced = new Set<string>();

  /** `cache` identifies the configuration: responses of another one may come from other upstreams. */
  constructor(cache: string, store: ResponseStore, clock: Clock, notify: NotifyWorkers) {
    this.#cache = cache;
    this.#store = store;
    this.#clock = clock;
    this.#notify = notify;
  }

  /** This worker has stored a response, which was requested at `requestedMs` by the monotonic clock. */
  stored(response: StoredResponse, requestedMs: number): void {
    if (!this.#isReplicated(response)) return;
    const { key, status, headers, body, policy, storedMs } = response;
    const wallMs = (monotonicMs: number): number => this.#clock.wallMs() - this.#clock.monotonicMs() + monotonicMs;
    this.#notify({
      kind: 'stored',
      cache: this.#cache,
      key,
      status,
      headers,
      body: body.toString('base64'),
      policy,
      requestedMs: wallMs(requestedMs),
      storedMs: wallMs(storedMs),
    });
  }

  /**
   * A write through this worker has changed a resource. The others may have responses for it that this one does not
   * have.
   */
  changed(uri: string): void {
    this.#changes.add(uri, this.#clock.wallMs());
    if (this.#unannounced.size === 0) setImmediate(() => this.#announceChanges());
    this.#unannounced.add(uri);
  }

  /** All workers were told to remove responses. */
  purged(): void {
    this.#changes.addAll(this.#clock.wallMs());
  }

  /** Stores a response of another worker, unless it is older than what is known here. */
  receive({ cache, key, requestedMs, storedMs, body, ...parts }: StoredMessage): void {
    if (cache !== this.#cache) return;
    const atMs = this.#changes.lastChangeMs(key.uri);
    if (requestedMs <= atMs) {
      // The other worker did not know of the change when it stored the response.
      this.#notify({ kind: 'changed', uris: [key.uri], atMs });
      return;
    }
    const ageMs = Math.max(0, this.#clock.wallMs() - storedMs);
    const stored = new StoredResponse({
      ...parts,
      key,
      body: Buffer.from(body, 'base64'),
      storedMs: this.#clock.monotonicMs() - ageMs,
    });
    const known = this.#store.get(key);
    if (known === undefined || known.storedMs < stored.storedMs) this.#store.put(stored);
  }

  /** Remembers a change that another worker has reported. */
  receiveChange({ uris, atMs }: ChangedMessage): void {
    for (const uri of uris) this.#changes.add(uri, atMs);
  }

  #announceChanges(): void {
    this.#notify({ kind: 'changed', uris: [...this.#unannounced], atMs: this.#clock.wallMs() });
    this.#unannounced.clear();
  }

  /**
   * Whether a response is sent to the other caches: only if they can use it without asking the upstream, and it is
   * small enough.
   */
  #isReplicated(response: StoredResponse): boolean {
    const { policy, body } = response;
    const isFresh = !policy.mustValidate && response.leftSeconds(this.#clock.monotonicMs()) > 0;
    return policy.sharing !== 'none' && isFresh && body.length <= maxBodyBytes;
  }
}
