/** ChaCha20-Poly1305 (RFC 8439). */
import { createCipheriv, createDecipheriv } from 'node:crypto';

export const tagBytes = 16;
export const nonceBytes = 12;

const algorithm = 'chacha20-poly1305';

/** Writes ciphertext and tag to `sealed`, which must be `tagBytes` longer than `plaintext`. */
export function aeadSeal(
  key: Uint8Array,
  nonce: Uint8Array,
  associated: Uint8Array,
  plaintext: Uint8Array,
  sealed: Uint8Array,
): void {
  const cipher = createCipheriv(algorithm, key, nonce, { authTagLength: tagBytes });
  cipher.setAAD(associated, { plaintextLength: plaintext.length });
  sealed.set(cipher.update(plaintext));
  cipher.final();
  sealed.set(cipher.getAuthTag(), plaintext.length);
}

/** Returns the plaintext in its own memory, or undefined if the tag is wrong. */
export function aeadOpen(
  key: Uint8Array,
  nonce: Uint8Array,
  associated: Uint8Array,
  sealed: Uint8Array,
): Uint8Array | undefined {
  const length = sealed.length - tagBytes;
  const decipher = createDecipheriv(algorithm, key, nonce, { authTagLength: tagBytes });
  decipher.setAAD(associated, { plaintextLength: length });
  decipher.setAuthTag(sealed.subarray(length));
  const plaintext = decipher.update(sealed.subarray(0, length));
  try {
    decipher.final();
  } catch {
    return undefined;
  }
  // Not the Buffer itself: its `slice` returns a view, while `slice` of a Uint8Array returns a copy.
  return new Uint8Array(plaintext.buffer, plaintext.byteOffset, plaintext.length);
}
