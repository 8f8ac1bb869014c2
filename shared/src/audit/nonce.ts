import { toHex } from '../encoding/bytes.ts';

/** Returns 128 random bits in hex, for which no statement can have been recorded. Also runs in browsers. */
export function randomNonce(): string {
  return toHex(crypto.getRandomValues(new Uint8Array(16)));
}
