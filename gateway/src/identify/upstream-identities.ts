import type { NamedUpstream } from '@grapevine/shared/config/all-upstreams.ts';
import { IdentitySigner } from '@grapevine/shared/identity/identity.ts';
import type { IdentityKeys } from '@grapevine/shared/identity/identity-keys.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { Caller } from '../request/caller.ts';
import { ServiceIdentitySigner } from './service-identity.ts';

/** Returns the value of the identity header for a request to `upstream`. */
export type SignIdentity = (caller: Caller, upstream: string) => string;

/** Returns the edge keys of a cell, or without a name those of the gateway itself. */
export type EdgeKeysOf = (cell: string | undefined) => IdentityKeys;

/** Every BFF of a cell accepts the header for BFFs, so each other service gets one that is valid only there. */
export function identitySigning(upstreams: readonly NamedUpstream[], keysOf: EdgeKeysOf, clock: Clock): SignIdentity {
  const signers = new Map(
    upstreams.map(({ name, cell, isBff }) => [
      name,
      isBff
        ? new IdentitySigner(keysOf(cell), 'bff', clock)
        : new ServiceIdentitySigner(keysOf(undefined), name, clock),
    ]),
  );
  return (caller, upstream) => {
    const signer = signers.get(upstream);
    if (signer === undefined) throw new Error(`there is no upstream ${upstream}`);
    return signer.sign(caller);
  };
}
