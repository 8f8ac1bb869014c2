import { WatchedFiles } from '@grapevine/shared/files/watched-files.ts';
import type { Stoppable } from '@grapevine/shared/process/lifecycle.ts';
import type { Logger } from 'pino';
import { type KeySet, type PinnedKey, parseKeySet } from './key-set.ts';

/** The source of the keys that verify tokens. */
export interface TokenKeys {
  /** Increases whenever keys are added, changed or removed. Tokens verified before must then be verified again. */
  readonly version: number;
  /**
   * Returns the key that a token's `kid` names. The `kid` is only looked up: it never becomes part of a path, address
   * or query. Rejects with `UNAVAILABLE` if the key is unknown while the issuer's keys cannot be fetched.
   */
  find(id: string): PinnedKey | undefined | Promise<PinnedKey | undefined>;
  /**
   * Returns the keys that may have signed a token without `kid`. Rejects with `UNAVAILABLE` while the issuer's were
   * never fetched.
   */
  all(): readonly PinnedKey[] | Promise<readonly PinnedKey[]>;
}

/** Combines two sources. If both have a key with the same id, the one in `first` is used. */
export function allTokenKeys(first: TokenKeys, second: TokenKeys): TokenKeys {
  return {
    get version() {
      return first.version + second.version;
    },
    find: async (id) => (await first.find(id)) ?? second.find(id),
    all: async () => [...(await first.all()), ...(await second.all())],
  };
}

export interface JwksFileOptions {
  readonly path: string;
  readonly logger: Logger;
  /** Milliseconds between two checks of the file; 1,000 when absent. */
  readonly pollMs?: number;
}

/**
 * A JWK set in a file, which is reloaded when it changes. If the file is missing or invalid, the previous keys stay and
 * the reason is logged.
 */
export class JwksFile implements TokenKeys, Stoppable {
  readonly name = 'token keys';
  readonly #file: WatchedFiles<KeySet>;
  #version = 0;

  private constructor(file: WatchedFiles<KeySet>) {
    this.#file = file;
    file.onChange(() => this.#version++);
  }

  /** Throws `CONFIG_INVALID`, naming the file, when it cannot be read or used. */
  static async open({ path, logger, ...options }: JwksFileOptions): Promise<JwksFile> {
    const parse = ([text = '']: readonly string[]): Promise<KeySet> => parseKeySet(text, path);
    return new JwksFile(await WatchedFiles.open({ what: 'token keys', paths: [path], parse, logger, ...options }));
  }

  get version(): number {
    return this.#version;
  }

  /** Whether the file is missing or invalid. */
  get isStale(): boolean {
    return this.#file.isRefused;
  }

  find(id: string): PinnedKey | undefined {
    return this.#file.value.get(id);
  }

  all(): readonly PinnedKey[] {
    return [...this.#file.value.values()];
  }

  onChange(listener: () => void): void {
    this.#file.onChange(listener);
  }

  /** Checks the file now. */
  reload(): Promise<void> {
    return this.#file.reload();
  }

  stop(): Promise<void> {
    return this.#file.stop();
  }
}
