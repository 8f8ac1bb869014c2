import type { IdentityKeys } from './identity-keys.ts';

/** A key that never changes. */
export function fixedKey(key: Uint8Array): IdentityKeys {
  return { signing: key, verifying: [key] };
}
