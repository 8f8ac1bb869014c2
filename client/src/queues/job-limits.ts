/** What the API takes from a worker. */

export const maxResultBytes = 64 * 1024;
export const maxProgressBytes = 1024;
/** In characters. */
export const maxReasonLength = 200;
export const maxStackLength = 4_000;
/** The part of the limits in bytes that is left for encrypted JSON: base64, nonce, tag and key id take the rest. */
export const sealedShare = 5 / 8;
