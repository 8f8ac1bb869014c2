import { createHash, scrypt } from 'node:crypto';
import { toHex } from '@grapevine/shared/encoding/bytes.ts';

/** A key that all nodes of a cluster share. */
export interface ClusterKey {
  /** 8 hexadecimal digits. Every datagram contains it, so that the receiver can choose the right key. */
  readonly id: string;
  /** 32 bytes. */
  readonly secret: Uint8Array;
}

/** The active keys of a cluster. `KeyRotation` changes them. */
export interface KeyRing {
  readonly sealing: ClusterKey;
  /** Every key of the ring, including the sealing key. */
  readonly opening: readonly ClusterKey[];
}

const keyBytes = 32;
/**
 * Public and fixed, because every node must derive the same key from the passphrase alone. It makes precomputed tables
 * for other uses useless.
 */
const salt = 'grapevine-cluster-key-v1';
/**
 * Takes 32 MiB and about 0.1 s per key (RFC 7914). That is negligible at startup, but expensive for an attacker who
 * guesses passphrases from a recorded datagram.
 */
const scryptCost = { N: 2 ** 15, r: 8, p: 1, maxmem: 64 * 1024 * 1024 };

/** Derives a key from a passphrase of the cluster key file. Takes about 0.1 s, off the main thread. */
export function clusterKeyOf(passphrase: string): Promise<ClusterKey> {
  return new Promise((resolve, reject) => {
    scrypt(passphrase, salt, keyBytes, scryptCost, (error, secret) => {
      if (error === null) resolve(clusterKey(secret));
      else reject(error);
    });
  });
}

/** Gives a secret of 32 bytes its id. */
export function clusterKey(secret: Uint8Array): ClusterKey {
  if (secret.length !== keyBytes) throw new RangeError(`Expected a key of ${keyBytes} bytes, found ${secret.length}.`);
  const digest = createHash('sha256').update('grapevine-key-id-v1').update(secret).digest();
  return { id: toHex(digest.subarray(0, 4)), secret };
}
