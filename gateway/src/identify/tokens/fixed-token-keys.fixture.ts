import type { KeySet } from './key-set.ts';
import type { TokenKeys } from './token-keys.ts';

/** Keys that never change. */
export function fixedTokenKeys(keys: KeySet): TokenKeys {
  return { version: 0, find: (id) => keys.get(id), all: () => [...keys.values()] };
}
