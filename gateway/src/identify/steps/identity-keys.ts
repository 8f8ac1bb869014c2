import { serviceIdentity } from '@grapevine/shared/contracts/edge/service-identity.ts';
import type { IdentityKeys } from '@grapevine/shared/identity/identity-keys.ts';
import type { Step } from '../../request/request-context.ts';
import { publicIdentityKeys } from '../service-identity.ts';

/**
 * Serves the public keys with which the operator's own services verify identities. Returns undefined if there are no
 * such services.
 */
export function identityKeys(edgeKeys: IdentityKeys, ownServices: readonly string[]): Step | undefined {
  if (ownServices.length === 0) return undefined;
  return ({ context, method, url }, response, next) => {
    if (url !== serviceIdentity.keysPath || (method !== 'GET' && method !== 'HEAD')) return next();
    const headers = ['content-type', 'application/jwk-set+json', 'cache-control', 'no-cache'];
    response.writeHead(200, [...context.responseHeaders, ...headers]);
    response.end(JSON.stringify(publicIdentityKeys(edgeKeys)));
  };
}
