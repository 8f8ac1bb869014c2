import { hkdfSync } from 'node:crypto';

/**
 * The purpose of a key that is derived from a passphrase. One passphrase can serve several purposes, because its keys
 * are independent of each other. The gateway signs identities for BFFs with `edge-identity`, and BFFs sign identities
 * for nodes with `node-identity`. `sign-in` seals the gateway's cookies.
 */
export type KeyPurpose = 'edge-identity' | 'node-identity' | 'sign-in';

/** The current keys for identity headers, 32 bytes each. The properties change when keys are rotated. */
export interface IdentityKeys {
  /** Signs new headers. */
  readonly signing: Uint8Array;
  /** Received headers must be signed with one of these keys. */
  readonly verifying: readonly Uint8Array[];
}

const keyBytes = 32;

/** Derives a key of 32 bytes for `purpose` with HKDF-SHA256 (RFC 5869; no salt, info = purpose). */
export function identityKeyOf(passphrase: string, purpose: KeyPurpose): Uint8Array {
  return new Uint8Array(hkdfSync('sha256', passphrase, '', `grapevine ${purpose}`, keyBytes));
}
