/**
 * The identity header for the operator's own services is a JWT with the claims `sub`, `scope`, `aud` (the name of the
 * upstream), `iat` and `exp`. Unlike BFFs, these services verify the JWT with a public key, so that they cannot sign an
 * identity. For a service with `actsForCaller`, the JWT also has the claim `credential`, which only gateways read.
 */
export const serviceIdentity = {
  /** `typ`, so that the JWT is never mistaken for another kind of token (RFC 8725 section 3.11). */
  type: 'grapevine-identity+jwt',
  algorithm: 'EdDSA',
  /** Where the gateway serves its public keys, as a JWK set. */
  keysPath: '/.well-known/grapevine-identity-keys',
  /** Long enough for requests in a queue, short enough to make a leaked header useless. */
  lifetimeSeconds: 30,
} as const;
