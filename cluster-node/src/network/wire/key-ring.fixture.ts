import { clusterKey, type KeyRing } from './key-ring.ts';

/** A ring of keys with 32 random bytes each. The first key seals. */
export function keyRingOf(secrets: readonly Uint8Array[]): KeyRing {
  const opening = secrets.map(clusterKey);
  const [sealing] = opening;
  if (sealing === undefined) throw new RangeError('Expected at least one key.');
  return { sealing, opening };
}
