import type { GatewayConfig } from '@grapevine/shared/config/schema.ts';
import { IdentitySigner } from '@grapevine/shared/identity/identity.ts';
import type { IdentityKeys } from '@grapevine/shared/identity/identity-keys.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { Caller } from './caller.ts';
import { ServiceIdentitySigner } from './service-identity.ts';

/** Returns the value of the identity header for a request to `upstream`. */
export type SignIdentity = (caller: Caller, upstream: string) => string;

/**
 * Returns the names of the upstreams that are not BFFs. Configurations of release 0.2.0 may have BFFs under any name, so the upstreams
 * of `routes` count as BFFs unless `bffs` is set.
 */
export function ownServicesOf({ upstreams, routes, bffs }: GatewayConfig): readonly string[] {
  const trusted = bffs ?? ['web', 'mobile', 'service', ...routes.map(({ upstream }) => upstream)];
  return Object.keys(upstreams).filter((name) => !trusted.includes(name));
}

/** Every BFF accepts the header for BFFs, so each of `ownServices` gets one that is valid only there. */
export function identitySigning(edgeKeys: IdentityKeys, ownServices: readonly string[], clock: Clock): SignIdentity {
  const forBffs = new IdentitySigner(edgeKeys, 'bff', clock);
  const forServices = new Map(ownServices.map((name) => [name, new ServiceIdentitySigner(edgeKeys, name, clock)]));
  return (caller, upstream) => (forServices.get(upstream) ?? forBffs).sign(caller);
}
