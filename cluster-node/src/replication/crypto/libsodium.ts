import { createRequire } from 'node:module';

/** The parts of `sodium-native` that nodes use. They throw for keys and signatures that are too short. */
export interface Libsodium {
  /** `keyPair` is the secret followed by the public key. */
  crypto_sign_detached(signature: Uint8Array, message: Uint8Array, keyPair: Uint8Array): void;
  crypto_sign_verify_detached(signature: Uint8Array, message: Uint8Array, publicKey: Uint8Array): boolean;
}

/** Null if the optional package is not installed, or its native code does not run on this system. */
export const libsodium = load();

function load(): Libsodium | null {
  try {
    // An import would make the package part of the bundles, where it could not find its native code.
    return createRequire(import.meta.url)('sodium-native');
  } catch {
    return null;
  }
}
