import { ed25519 } from '@noble/curves/ed25519.js';
import { sha256 } from '@noble/hashes/sha2.js';
import { ByteWriter, toHex } from '../encoding/bytes.ts';

/** The state of one origin's log at one size. */
export interface Head {
  /** 32 hexadecimal digits. */
  readonly origin: string;
  /** Number of entries. */
  readonly size: number;
  /** RFC 6962 root over the ids of the first `size` entries, 32 bytes. */
  readonly root: Uint8Array;
  /** Clock value of the last entry; 0 if the log is empty. */
  readonly hlc: bigint;
}

/** A head with the signature of its origin. */
export interface SignedHead extends Head {
  /** Ed25519, 32 bytes. */
  readonly publicKey: Uint8Array;
  /** Ed25519 over the encoded head, 64 bytes. */
  readonly signature: Uint8Array;
}

/** The key of an origin, which signs its heads. */
export interface HeadSigner {
  readonly origin: string;
  /** Ed25519, 32 bytes. */
  readonly publicKey: Uint8Array;
  /** 64 bytes. */
  sign(bytes: Uint8Array): Uint8Array;
}

/** Verifies that heads were signed by the origin that they name. */
export interface HeadVerifier {
  /** Returns whether the signature is valid. Never throws: returns false for malformed heads. */
  verify(head: SignedHead): boolean;
}

/**
 * Prefix of the signed bytes, so that the signature is not valid in another protocol or a later version of this
 * protocol.
 */
const context = new TextEncoder().encode('grapevine-head-v1\0');
const headLength = context.length + 16 + 6 + 32 + 8;
export const originLength = 16;
const writer = new ByteWriter(headLength, headLength);

/** The signed bytes: `"grapevine-head-v1\0"`, origin (16 bytes), size u48, root (32 bytes), hlc u64, all big-endian. */
export function headBytes(head: Head): Uint8Array {
  writer.reset();
  writer.bytes(context);
  writer.hex(head.origin);
  writer.u48(head.size);
  writer.bytes(head.root);
  writer.u64(head.hlc);
  if (writer.length !== headLength) throw new RangeError('Expected an origin of 16 bytes and a root of 32 bytes.');
  return writer.finishPooled();
}

/** The id of the origin with this public key: the first 16 bytes of the key's SHA-256, in hex. */
export function originIdOf(publicKey: Uint8Array, hash: (bytes: Uint8Array) => Uint8Array): string {
  return toHex(hash(publicKey).subarray(0, originLength));
}

/** Whether the key belongs to the origin and has signed `bytes`. Throws for a key or signature of another length. */
export function isSignedBy(signed: Pick<SignedHead, 'origin' | 'publicKey' | 'signature'>, bytes: Uint8Array): boolean {
  if (originIdOf(signed.publicKey, sha256) !== signed.origin) return false;
  // zip215: false applies the rules of RFC 8032, which are closest to the rules of OpenSSL in the nodes.
  return ed25519.verify(signed.signature, bytes, signed.publicKey, { zip215: false });
}

/** Verifies heads everywhere, including browsers. More than ten times slower than the verifier with node:crypto. */
export const nobleHeadVerifier: HeadVerifier = {
  verify(head) {
    try {
      return isSignedBy(head, headBytes(head));
    } catch {
      return false;
    }
  },
};
