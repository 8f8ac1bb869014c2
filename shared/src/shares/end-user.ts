import type { GrantedScope } from '../contracts/scopes.ts';

const endUserScope = /^messages:(read|post|share)(:|$)/;

/** Verified identities are reused for many requests. */
const known = new WeakMap<object, boolean>();

/**
 * Whether the shares of end users apply to a principal: it can at most read, post and share keys. One that
 * reads all topics and can do nothing else is a service, such as an exporter.
 */
export function isEndUser(identity: { readonly scopes: readonly GrantedScope[] }): boolean {
  return known.getOrInsertComputed(identity, () => hasScopesOfEndUser(identity.scopes));
}

function hasScopesOfEndUser(scopes: readonly GrantedScope[]): boolean {
  if (!scopes.every((scope) => endUserScope.test(scope))) return false;
  return !scopes.includes('messages:read') || scopes.some((scope) => !scope.startsWith('messages:read'));
}
