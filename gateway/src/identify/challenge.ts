import type { Credential } from '../request/credential.ts';

/**
 * Returns the header `WWW-Authenticate` for a request that was refused with this credential. RFC 6750 section 3.1: no
 * error code unless the caller has sent a token.
 */
export function challenge(credential: Credential | undefined): string {
  if (credential === undefined || 'session' in credential) return 'Bearer realm="grapevine"';
  return 'apiKey' in credential ? 'ApiKey realm="grapevine"' : 'Bearer realm="grapevine", error="invalid_token"';
}
