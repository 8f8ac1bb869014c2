import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { Logger } from 'pino';
import { discoverJwksUrl, fetchDocument } from './issuer-documents.ts';
import { type KeySet, type PinnedKey, parseForeignKeySet } from './key-set.ts';
import type { KeySource } from './token-keys.ts';

/** What was last fetched from a URL, under any configuration. */
export interface FetchedKeys {
  /** Undefined until a fetch has succeeded. */
  text: string | undefined;
  keys: KeySet;
}

export interface JwksUrlOptions {
  /** URL of the key set, or with `discover` the URL of its issuer. */
  readonly url: string;
  readonly discover?: boolean;
  /** Whether keys without an id are skipped; true when absent. */
  readonly requireKeyId?: boolean;
  /** Milliseconds between two fetches. */
  readonly refreshMs: number;
  /** The keys that apply until a fetch succeeds. Each fetch that finds other keys updates this object. */
  readonly last?: FetchedKeys;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * Shortest time between two fetches caused by a token with an unknown key. The unknown key may be the issuer's new key,
 * or an invented key.
 */
const cooldownMs = 10_000;
/**
 * Like `cooldownMs`, while no fetch has succeeded yet. This time is shorter, because all of the issuer's tokens wait
 * for the keys.
 */
const firstCooldownMs = 1_000;

/**
 * The JWK set that an issuer publishes. The set is fetched at the start, at an interval, and when a token names an
 * unknown key, so that key rotations are noticed immediately. While the issuer is unreachable or returns invalid data,
 * the previous keys remain valid. (jose's own remote set then has no keys, and does not limit the response size.)
 */
export class JwksUrl implements KeySource {
  readonly #options: JwksUrlOptions;
  readonly #stop = new AbortController();
  readonly #timer: NodeJS.Timeout;
  readonly #listeners: (() => void)[] = [];
  #keys: KeySet;
  #text: string | undefined;
  #version = 0;
  #isStale = false;
  #fetching: Promise<void> | undefined;
  #nextForUnknownMs = Number.NEGATIVE_INFINITY;

  private constructor(options: JwksUrlOptions) {
    this.#options = options;
    this.#keys = options.last?.keys ?? new Map();
    this.#text = options.last?.text;
    this.#timer = setInterval(() => void this.reload(), options.refreshMs).unref();
  }

  /** Never fails: a gateway must start while an issuer is unreachable. Failures are logged. */
  static async open(options: JwksUrlOptions): Promise<JwksUrl> {
    const keys = new JwksUrl(options);
    await keys.reload();
    return keys;
  }

  get version(): number {
    return this.#version;
  }

  /** Whether the last fetch failed. */
  get isStale(): boolean {
    return this.#isStale;
  }

  find(id: string): PinnedKey | undefined | Promise<PinnedKey | undefined> {
    return this.#keys.get(id) ?? this.lookForNew().then(() => this.#keys.get(id));
  }

  all(): readonly PinnedKey[] {
    return [...this.#keys.values()];
  }

  async lookForNew(): Promise<void> {
    const nowMs = this.#options.clock.monotonicMs();
    if (this.#fetching !== undefined || nowMs >= this.#nextForUnknownMs) {
      this.#nextForUnknownMs = nowMs + (this.#keys.size === 0 ? firstCooldownMs : cooldownMs);
      await this.reload();
    }
    if (this.#isStale) throw keysUnavailable();
  }

  onChange(listener: () => void): void {
    this.#listeners.push(listener);
  }

  /** Fetches the keys now, or waits for the fetch in progress. Never throws. */
  reload(): Promise<void> {
    this.#fetching ??= this.#refresh().finally(() => {
      this.#fetching = undefined;
    });
    return this.#fetching;
  }

  async stop(): Promise<void> {
    clearInterval(this.#timer);
    this.#stop.abort();
    await this.#fetching;
  }

  async #refresh(): Promise<void> {
    const { url, discover, requireKeyId, last, logger } = this.#options;
    const { signal } = this.#stop;
    try {
      const text = await fetchDocument(discover === true ? await discoverJwksUrl(url, signal) : url, signal);
      this.#isStale = false;
      if (text === this.#text) return;
      const onLeftOut = (reason: string): void => logger.warn({ url, reason }, 'a token key is skipped');
      this.#keys = await parseForeignKeySet(text, url, onLeftOut, requireKeyId);
      this.#text = text;
      if (last !== undefined) Object.assign(last, { text, keys: this.#keys });
      this.#version++;
      logger.info({ url, keys: this.#keys.size }, 'the token keys of the issuer have changed');
      for (const listener of this.#listeners) listener();
    } catch (error) {
      if (signal.aborted) return;
      this.#isStale = true;
      const reason = error instanceof Error ? error.message : String(error);
      logger.error(
        { url, reason, keys: this.#keys.size },
        'cannot fetch the token keys; the previous ones remain valid',
      );
    }
  }
}

/** The error is not a 401, because the token may be valid, and clients do not retry a 401. */
function keysUnavailable(): GrapevineError {
  const message = 'The token cannot be checked yet, because the keys of its issuer could not be fetched.';
  return new GrapevineError('UNAVAILABLE', message, { retryAfterSeconds: firstCooldownMs / 1_000 });
}
