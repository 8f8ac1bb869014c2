import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { Stoppable } from '@grapevine/shared/process/lifecycle.ts';
import type { Logger } from 'pino';
import { type KeySet, type PinnedKey, parseForeignKeySet } from './key-set.ts';
import type { TokenKeys } from './token-keys.ts';

export interface JwksUrlOptions {
  readonly url: string;
  /** Milliseconds between two fetches. */
  readonly refreshMs: number;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * Shortest time between two fetches caused by an unknown `kid`. Such a `kid` may be the issuer's new key, or an
 * invented token.
 */
const cooldownMs = 10_000;
/** The same while no fetch has succeeded yet, and all of the issuer's tokens wait for one. */
const firstCooldownMs = 1_000;
const timeoutMs = 5_000;
/** A set of 64 RSA keys with certificates has about 200 KB. */
const maxBytes = 512 * 1024;

/**
 * The JWK set that an issuer publishes. It is fetched at the start, at an interval, and when a token names an unknown
 * key, so that key rotations are noticed immediately. While the issuer is unreachable or returns invalid data, the
 * previous keys remain valid. (jose's own remote set then has no keys, and does not limit the response size.)
 */
export class JwksUrl implements TokenKeys, Stoppable {
  readonly name = 'remote token keys';
  readonly #options: JwksUrlOptions;
  readonly #stop = new AbortController();
  readonly #timer: NodeJS.Timeout;
  readonly #listeners: (() => void)[] = [];
  #keys: KeySet = new Map();
  #text = '';
  #version = 0;
  #isStale = false;
  #fetching: Promise<void> | undefined;
  #nextForUnknownMs = Number.NEGATIVE_INFINITY;

  private constructor(options: JwksUrlOptions) {
    this.#options = options;
    this.#timer = setInterval(() => void this.refresh(), options.refreshMs);
    this.#timer.unref();
  }

  /** Never fails: a gateway must start while an issuer is unreachable. Failures are logged. */
  static async open(options: JwksUrlOptions): Promise<JwksUrl> {
    const keys = new JwksUrl(options);
    await keys.refresh();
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
    return this.#keys.get(id) ?? this.#findAfterFetch(id);
  }

  onChange(listener: () => void): void {
    this.#listeners.push(listener);
  }

  /** Fetches the keys now, or waits for the fetch in progress. Never throws. */
  refresh(): Promise<void> {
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

  async #findAfterFetch(id: string): Promise<PinnedKey | undefined> {
    const nowMs = this.#options.clock.monotonicMs();
    if (this.#fetching !== undefined || nowMs >= this.#nextForUnknownMs) {
      this.#nextForUnknownMs = nowMs + (this.#keys.size === 0 ? firstCooldownMs : cooldownMs);
      await this.refresh();
    }
    const key = this.#keys.get(id);
    if (key !== undefined || (this.#keys.size > 0 && !this.#isStale)) return key;
    // The token may be valid, and clients do not retry a 401.
    const message = 'The token cannot be checked yet, because the keys of its issuer could not be fetched.';
    throw new GrapevineError('UNAVAILABLE', message, { retryAfterSeconds: firstCooldownMs / 1_000 });
  }

  async #refresh(): Promise<void> {
    const { url, logger } = this.#options;
    try {
      const text = await this.#fetch();
      this.#isStale = false;
      if (text === this.#text) return;
      this.#keys = await parseForeignKeySet(text, url, (reason) =>
        logger.warn({ url, reason }, 'a token key is skipped'),
      );
      this.#text = text;
      this.#version++;
      logger.info({ url, keys: this.#keys.size }, 'the token keys of the issuer have changed');
      for (const listener of this.#listeners) listener();
    } catch (error) {
      if (this.#stop.signal.aborted) return;
      this.#isStale = true;
      const reason = error instanceof Error ? error.message : String(error);
      logger.error(
        { url, reason, keys: this.#keys.size },
        'cannot fetch the token keys; the previous ones remain valid',
      );
    }
  }

  async #fetch(): Promise<string> {
    const response = await fetch(this.#options.url, {
      headers: { accept: 'application/jwk-set+json, application/json' },
      // An attacker who could redirect this request could choose the keys that sign tokens.
      redirect: 'error',
      signal: AbortSignal.any([this.#stop.signal, AbortSignal.timeout(timeoutMs)]),
    });
    const chunks: Uint8Array[] = [];
    let bytes = 0;
    for await (const chunk of response.body ?? []) {
      bytes += chunk.length;
      if (bytes > maxBytes) throw unusable(`the response has more than ${maxBytes} bytes`);
      chunks.push(chunk);
    }
    if (response.status !== 200) throw unusable(`found status ${response.status}, expected 200`);
    return Buffer.concat(chunks).toString('utf8');
  }
}

function unusable(reason: string): GrapevineError {
  return new GrapevineError('UPSTREAM_FAILED', `Cannot use the response: ${reason}.`);
}
