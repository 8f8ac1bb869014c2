/** Datagrams are sealed with the cluster's key (`seal.ts`) or, in insecure mode, sent unencrypted (`cleartext.ts`). */

/** The first byte of every datagram. */
export const cleartextVersion = 0;
export const sealedVersion = 1;

export interface DatagramSealer {
  /** Returns a datagram with `plaintext`. It is at most `sealedOverheadBytes` longer. */
  seal(plaintext: Uint8Array): Uint8Array;
}

export interface DatagramOpener {
  /** Never throws. Returns a reason if the datagram cannot be opened; count it and send no response. */
  open(datagram: Uint8Array): Opened | Refusal;
}

export interface Opened {
  /** The origin that sealed the datagram. In insecure mode, the origin that the datagram claims. */
  readonly sender: string;
  readonly plaintext: Uint8Array;
}

export const refusals = [
  /** Shorter than a header and a tag. */
  'too-short',
  /** The first byte is not a known version. */
  'unknown-version',
  /** Unencrypted in a cluster that seals datagrams, or the other way round. There is no downgrade. */
  'wrong-mode',
  /** Sealed with a key that is not in this node's ring: from another cluster, or after a failed rotation. */
  'unknown-key',
  /** Altered, or forged without the key. */
  'bad-tag',
  /** Received before, or too old to tell. */
  'replayed',
  /** Sealed before the sender's last restart. */
  'stale-epoch',
  /** Sealed by this node itself. */
  'own',
] as const;
export type Refusal = (typeof refusals)[number];
