import { WatchedFiles } from '@grapevine/shared/files/watched-files.ts';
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
  /** Returns the known keys, any of which may have signed a token without `kid`. */
  all(): readonly PinnedKey[];
  /**
   * Looks for new keys, as `find` does for an unknown key. Rejects with `UNAVAILABLE` while the keys cannot be fetched.
   */
  lookForNew?(): Promise<void>;
}

/** The keys of a gateway that accepts no tokens of its main issuer. */
export const noTokenKeys: TokenKeys = { version: 0, find: () => undefined, all: () => [] };

/** Combines two sources. If both have a key with the same id, the key in `first` is used. */
export function allTokenKeys(first: TokenKeys, second: TokenKeys): TokenKeys {
  return {
    get version() {
      return first.version + second.version;
    },
    find: async (id) => (await first.find(id)) ?? second.find(id),
    all: () => [...first.all(), ...second.all()],
    lookForNew: async () => {
      await first.lookForNew?.();
      await second.lookForNew?.();
    },
  };
}

/** Keys that are reloaded when they change. */
export interface KeySource extends TokenKeys {
  /** Whether the source is unreadable or invalid, so that its previous keys still apply. The reason is logged. */
  readonly isStale: boolean;
  onChange(listener: () => void): void;
  /** Checks the source now. Never throws. */
  reload(): Promise<void>;
  stop(): Promise<void>;
}

/** Opens a JWK set in a file. Throws `CONFIG_INVALID`, naming the file, when it cannot be read or used. */
export async function openJwksFile(path: string, logger: Logger): Promise<KeySource> {
  const parse = ([text = '']: readonly string[]): Promise<KeySet> => parseKeySet(text, path);
  const file = await WatchedFiles.open({ what: 'token keys', paths: [path], parse, logger });
  let version = 0;
  file.onChange(() => version++);
  return {
    get version() {
      return version;
    },
    get isStale() {
      return file.isRefused;
    },
    find: (id) => file.value.get(id),
    all: () => [...file.value.values()],
    onChange: (listener) => file.onChange(listener),
    reload: () => file.reload(),
    stop: () => file.stop(),
  };
}
