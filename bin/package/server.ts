/** `grapevine/server`: for backends that sign tokens, and for services behind the gateway. */
// biome-ignore-all lint/performance/noBarrelFile: this is an entry of the package.
export { topicSegment } from '../../shared/src/identity/topic-segment.ts';
export {
  IdentityError,
  type IdentityVerifierOptions,
  identityVerifier,
  type RequestWithHeaders,
  type VerifiedIdentity,
} from '../../shared/src/server-library/identity-verifier.ts';
export { type ScopeValue, scopes } from '../../shared/src/server-library/scopes.ts';
export { type CallerClientOptions, callerClients } from './caller-clients.ts';
