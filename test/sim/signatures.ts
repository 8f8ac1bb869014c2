import { hash } from 'node:crypto';
import { nodeHeadVerifier, signerFromKey } from '@grapevine/cluster-node/network/crypto/ed25519.ts';
import { type HeadSigner, type HeadVerifier, headBytes, originIdOf } from '@grapevine/shared/log/head.ts';

/** How heads are signed in a simulation. */
export interface Signatures {
  readonly verifier: HeadVerifier;
  /** The key pair derived from a 32-byte seed. */
  signer(secret: Uint8Array): HeadSigner;
}

/** Real signatures, as nodes use them. */
export const ed25519Signatures: Signatures = { verifier: nodeHeadVerifier, signer: signerFromKey };

/**
 * Hashes instead of signatures, a hundred times cheaper. The public key is enough to forge them, but nothing in a
 * simulation does so. A flipped bit still makes them invalid.
 */
export const cheapSignatures: Signatures = {
  verifier: {
    verify: (head) =>
      originIdOf(head.publicKey, sha256) === head.origin &&
      Buffer.compare(cheapSignature(head.publicKey, headBytes(head)), head.signature) === 0,
  },
  signer(secret) {
    const publicKey = sha256(secret);
    return {
      origin: originIdOf(publicKey, sha256),
      publicKey,
      sign: (bytes) => cheapSignature(publicKey, bytes),
    };
  },
};

function cheapSignature(publicKey: Uint8Array, bytes: Uint8Array): Uint8Array {
  return hash('sha512', Buffer.concat([publicKey, bytes]), 'buffer');
}

function sha256(bytes: Uint8Array): Uint8Array {
  return hash('sha256', bytes, 'buffer');
}
