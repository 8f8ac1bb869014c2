import { actsForCaller, type NamedUpstream } from '@grapevine/shared/config/gateway/all-upstreams.ts';
import { IdentitySigner } from '@grapevine/shared/identity/identity.ts';
import type { IdentityKeys } from '@grapevine/shared/identity/identity-keys.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { Proof } from '../request/credential.ts';
import { ServiceIdentitySigner } from './service-identity.ts';

/** Returns the value of the identity header for a request to `upstream`. */
export type SignIdentity = (proof: Proof, upstream: string) => string;

/** Returns the edge keys of a cell, or without a name the keys of the gateway itself. */
export type EdgeKeysOf = (cell: string | undefined) => IdentityKeys;

/**
 * Returns the function that signs identities for upstreams. Every BFF of a cell accepts the identity that is signed for
 * BFFs, so no other service may get that identity. Each other service gets an identity that is valid only for that
 * service.
 */
export function identitySigning(upstreams: readonly NamedUpstream[], keysOf: EdgeKeysOf, clock: Clock): SignIdentity {
  const signingFor = (upstream: NamedUpstream): ((proof: Proof) => string) => {
    if (upstream.isBff) {
      const signer = new IdentitySigner(keysOf(upstream.cell), 'bff', clock);
      return ({ identity }) => signer.sign(identity);
    }
    const signer = new ServiceIdentitySigner(keysOf(undefined), upstream.name, clock);
    const isActing = actsForCaller(upstream);
    return (proof) => signer.sign(proof.identity, isActing ? proof : undefined);
  };
  const signings = new Map(upstreams.map((upstream) => [upstream.name, signingFor(upstream)]));
  return (proof, upstream) => {
    const sign = signings.get(upstream);
    if (sign === undefined) throw new Error(`there is no upstream ${upstream}`);
    return sign(proof);
  };
}
