import { hash } from 'node:crypto';
import { keyRingOf } from '@grapevine/cluster-node/network/wire/key-ring.fixture.ts';
import type { KeyRing } from '@grapevine/cluster-node/network/wire/key-ring.ts';

/** The key ring with these keys of the simulated cluster. */
export function clusterKeys(numbers: readonly number[]): KeyRing {
  return keyRingOf(numbers.map((number) => hash('sha256', `simulated cluster key ${number}`, 'buffer')));
}
