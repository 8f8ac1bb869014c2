/** Signatures of origins by node:crypto, which is more than ten times faster than the implementation for browsers. */
import { createPrivateKey, createPublicKey, type KeyObject, sign, verify } from 'node:crypto';
import { equalBytes } from '@grapevine/shared/encoding/bytes.ts';
import {
  type HeadSigner,
  type HeadVerifier,
  headBytes,
  originIdOf,
  type SignedHead,
} from '@grapevine/shared/log/head.ts';
import { LRUCache } from 'lru-cache';
import { sha256 } from './node-tree-hash.ts';

/** Creates the signer of an origin from its 32-byte secret. Throws if the secret is invalid. */
export function signerFromKey(secret: Uint8Array): HeadSigner {
  const privateKey = createPrivateKey({ key: secret, format: 'raw-private', asymmetricKeyType: 'ed25519' });
  const publicKey = createPublicKey(privateKey).export({ format: 'raw-public' });
  return { origin: originIdOf(publicKey, sha256), publicKey, sign: (bytes) => sign(null, bytes, privateKey) };
}

/** Checks the signature, and that the public key belongs to the origin. */
export const nodeHeadVerifier: HeadVerifier = {
  verify(head) {
    try {
      const key = originKeyOf(head);
      return key !== undefined && verify(null, headBytes(head), key, head.signature);
    } catch {
      return false;
    }
  },
};

/** Like `nodeHeadVerifier`, but verifies the signature on one of libuv's threads. Never rejects. */
export function verifyOnOtherThread(head: SignedHead): Promise<boolean> {
  return new Promise((resolve) => {
    try {
      const key = originKeyOf(head);
      if (key === undefined) resolve(false);
      else verify(null, headBytes(head), key, head.signature, (error, isSound) => resolve(error === null && isSound));
    } catch {
      resolve(false);
    }
  });
}

interface KnownKey {
  readonly bytes: Uint8Array;
  readonly key: KeyObject;
}

/** The most public keys in `knownKeys`: more than a large cluster has members. Each key takes less than 1 KiB. */
const maxKnownKeys = 1_024;
/**
 * Keys that belong to their origins, by origin. Creating a key object takes a tenth of the time of verifying a
 * signature.
 */
const knownKeys = new LRUCache<string, KnownKey>({ max: maxKnownKeys });

/** The public key of a head, or undefined if it does not belong to the origin. */
function originKeyOf({ origin, publicKey }: SignedHead): KeyObject | undefined {
  const known = knownKeys.get(origin);
  if (known !== undefined && equalBytes(known.bytes, publicKey)) return known.key;
  if (originIdOf(publicKey, sha256) !== origin) return undefined;
  const key = createPublicKey({ key: publicKey, format: 'raw-public', asymmetricKeyType: 'ed25519' });
  // Copied, because the head may be a view of a buffer that is used again.
  knownKeys.set(origin, { bytes: new Uint8Array(publicKey), key });
  return key;
}
